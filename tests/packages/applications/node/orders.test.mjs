import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { Kafka } from 'kafkajs'
import { startCluster } from 'ottla'

let ottla
before(async () => (ottla = await startCluster({ seed: '../seed.json' })))
afterEach(() => ottla.faults.clear())
after(() => ottla.stop())

test('an order is stored although the broker refuses it twice', async (t) => {
  const fault = await ottla.faults.error('NOT_ENOUGH_REPLICAS', { request: 'Produce', count: 2 })
  const producer = new Kafka(ottla.clientConfig()).producer()
  await producer.connect()
  t.after(() => producer.disconnect())

  const [stored] = await producer.send({ topic: 'orders', messages: [{ value: '{"total":7}' }] })
  assert.equal(stored.baseOffset, '1')
  assert.ok(await fault.wasMet())
})
