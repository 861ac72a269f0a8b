import { startCluster } from 'ottla'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { send } from './send.js'

let ottla
beforeAll(async () => {
  ottla = await startCluster({ login: true, apply: '../shop.yaml' })
}, 30_000)
afterEach(() => ottla.faults.clear())
afterAll(() => ottla.stop())

test('the super user meets a fault', { timeout: 30_000 }, async () => {
  const fault = await ottla.faults.error('MESSAGE_TOO_LARGE', { request: 'Produce', topic: 'payments' })
  await expect(send(ottla.clientConfig(), 'payments')).rejects.toThrow('larger than the max message size')
  expect(await fault.wasMet()).toBe(true)
  await send(ottla.clientConfig(), 'payments')
})
