// The options, and each kind of fault.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { test } from 'node:test'
import { Kafka, logLevel } from 'kafkajs'
import { startCluster } from 'ottla'
import { send } from './send.js'

test('a user has only the rights of its ACLs', async () => {
  await using ottla = await startCluster({ login: true, apply: ['../shop.yaml'] })
  const shop = ottla.clientConfig({ user: 'shop', password: process.env.SHOP_PASSWORD })
  await send(shop, 'orders')
  await assert.rejects(send(shop, 'payments'), /Topic authorization failed/)
  await send(ottla.clientConfig(), 'payments')
})

test('the option user takes the place of the super user', async () => {
  await using ottla = await startCluster({ user: 'shop', apply: '../shop.yaml' })
  await send(ottla.clientConfig(), 'orders')
  await assert.rejects(send(ottla.clientConfig(), 'payments'), /Topic authorization failed/)
  await send(ottla.clientConfig({ user: ottla.adminUser, password: ottla.adminPassword }), 'payments')
})

test('settings and the console reach the broker', async () => {
  await using ottla = await startCluster({ console: true, settings: { 'auto.create.topics.enable': false } })
  assert.match(ottla.console, /^http:/)
  assert.match(ottla.schemaRegistry, /^http:/)
  await assert.rejects(send(ottla.clientConfig(), 'new'), /does not host this topic/)
})

test('faults wait for requests', async () => {
  await using ottla = await startCluster({ seed: '../seed.json' })
  const lost = await ottla.faults.loseResponse({ request: 'Produce', count: 2 })
  await assert.rejects(send(ottla.clientConfig(), 'orders'), /Closed connection|ECONNRESET/)
  assert.deepEqual([await lost.timesMet(), await lost.wasMet()], [1, false])
  await ottla.faults.clear()

  const delay = await ottla.faults.delay(500, { request: 'Produce' })
  const start = performance.now()
  await send(ottla.clientConfig(), 'orders')
  assert.ok(performance.now() - start >= 500 && (await delay.wasMet()))
})

test('faults change the cluster', async () => {
  await using ottla = await startCluster({ nodes: 3, seed: '../seed.json' })
  const kafka = new Kafka({ ...ottla.clientConfig(), logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'test', maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  const rebalance = await ottla.faults.rebalance('test').finally(() => consumer.disconnect())
  assert.ok(await rebalance.wasMet())

  for (const cause of [
    () => ottla.faults.moveLeader('orders'),
    () => ottla.faults.cutConnections(1),
    () => ottla.faults.stopNode(2),
    () => ottla.faults.startNode(2),
  ]) {
    assert.ok(await (await cause()).wasMet())
  }
  await assert.rejects(ottla.faults.moveLeader('orders', { partition: 77 }), /77/)
})

test('a failed start has the reason', async () => {
  await assert.rejects(startCluster({ seed: 'missing.json' }), /did not start.*missing\.json/)
  await assert.rejects(startCluster({ node: 3 }), /unknown option 'node'/)
})

test('stop waits for the end of the process', async () => {
  const ottla = await startCluster()
  await ottla.stop()
  assert.ok(!existsSync(`/proc/${ottla.pid}`))
  await ottla.stop()
  await assert.rejects(ottla.faults.clear(), /did not answer/)
})
