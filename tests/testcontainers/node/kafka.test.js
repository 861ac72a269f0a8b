// The Kafka module of Testcontainers for Node.js starts the image, and kafkajs uses the broker.
'use strict'

const assert = require('node:assert/strict')
const { readFileSync } = require('node:fs')
const { describe, test } = require('node:test')
const { KafkaContainer } = require('@testcontainers/kafka')
const { Kafka, logLevel } = require('kafkajs')
const { Wait } = require('testcontainers')

const { OTTLA_IMAGE, OTTLA_KRAFT_IMAGE, KEYS } = process.env
const PLAINTEXT_PORT = 9093
const SASL_PORT = 9096

for (const [mode, image] of Object.entries({ 'embedded ZooKeeper': OTTLA_IMAGE, KRaft: OTTLA_KRAFT_IMAGE })) {
  describe(mode, { timeout: 300_000 }, () => {
    // Without a wait strategy, the module returns before the broker is ready, and the client waits instead.
    test('needs only the name of the image', async (t) => {
      await using started = await start(t, new KafkaContainer(image))
      await checkClients(started)
    })

    test('has a ready broker after the line', (t) => checkWait(t, image, Wait.forLogMessage('Kafka Server started')))

    test('has a listener with SASL and TLS', async (t) => {
      const container = new KafkaContainer(image).withSaslSslListener({
        port: SASL_PORT,
        sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'alice', password: 'a-secret' } },
        keystore: { content: readFileSync(`${KEYS}/keystore.pfx`), passphrase: 'keystore' },
      })
      await using started = await start(t, container)
      await checkClients(started, SASL_PORT, {
        ssl: { ca: readFileSync(`${KEYS}/certificate.pem`) },
        sasl: { mechanism: 'scram-sha-512', username: 'alice', password: 'a-secret' },
      })
    })
  })
}

test('has a ready broker when the ports of the broker and of ZooKeeper are open', { timeout: 300_000 }, (t) =>
  checkWait(t, OTTLA_IMAGE, Wait.forListeningPorts()))

async function start(t, container) {
  const began = performance.now()
  const started = await container.start()
  t.diagnostic(`started after ${Math.round(performance.now() - began)} ms`)
  return started
}

async function checkWait(t, image, strategy) {
  await using started = await start(t, new KafkaContainer(image).withWaitStrategy(strategy))
  const ready = await started.exec(['ottla', 'health', '--ready'])
  assert.equal(ready.exitCode, 0, ready.output)
  await checkClients(started)
}

// Checks that a group reads a committed transaction, and not the aborted one before it.
async function checkClients(started, port = PLAINTEXT_PORT, security = {}) {
  const brokers = [`${started.getHost()}:${started.getMappedPort(port)}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, ...security })
  await abortAndCommit(kafka)
  assert.equal(await firstValueOfGroup(kafka), 'committed')
}

async function abortAndCommit(kafka) {
  const producer = kafka.producer({ transactionalId: 'test', idempotent: true, maxInFlightRequests: 1 })
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(() => producer.disconnect())
  await producer.connect()
  const send = async (value) => {
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value, partition: 0 }] })
    return transaction
  }
  await (await send('aborted')).abort()
  await (await send('committed')).commit()
}

async function firstValueOfGroup(kafka) {
  const consumer = kafka.consumer({ groupId: 'test', maxWaitTimeInMs: 100 })
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(() => consumer.disconnect())
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const { promise, resolve } = Promise.withResolvers()
  await consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) })
  return await promise
}
