'use strict'

const { afterAll, afterEach, beforeAll, expect, jest: mocks, test } = require('@jest/globals')
const { startCluster } = require('ottla')
const { send } = require('./send.js')

let ottla
beforeAll(async () => {
  process.env.SHOP_PASSWORD = 'set-by-the-test'
  ottla = await startCluster({ login: true, apply: '../shop.yaml' })
}, 30_000)
afterEach(() => ottla.faults.clear())
afterAll(() => ottla.stop())

test('a user meets a fault', async () => {
  const shop = ottla.clientConfig({ user: 'shop', password: 'set-by-the-test' })
  const fault = await ottla.faults.error('MESSAGE_TOO_LARGE', { request: 'Produce' })
  await expect(send(shop, 'orders')).rejects.toThrow('larger than the max message size')
  expect(await fault.wasMet()).toBe(true)
  await send(shop, 'orders')
}, 30_000)

test('the helper works with fake timers', async () => {
  mocks.useFakeTimers()
  const cluster = await startCluster()
  await cluster.faults.clear()
  await cluster.stop()
  mocks.useRealTimers()
}, 30_000)
