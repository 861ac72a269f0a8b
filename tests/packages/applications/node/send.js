'use strict'

const { Kafka, logLevel } = require('kafkajs')

/** Sends one record, and never a second time. */
async function send(config, topic) {
  const producer = new Kafka({ ...config, logLevel: logLevel.NOTHING }).producer({ retry: { retries: 0 } })
  await producer.connect()
  try {
    await producer.send({ topic, messages: [{ value: 'value' }] })
  } finally {
    await producer.disconnect()
  }
}

module.exports = { send }
