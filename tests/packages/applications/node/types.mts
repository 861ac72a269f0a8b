// Only compiled: the package's types fit those of KafkaJS, and reject mistakes.
import { Kafka } from 'kafkajs'
import { type Cluster, startCluster } from 'ottla'

await using ottla: Cluster = await startCluster({ nodes: 3, settings: { 'num.partitions': 2 } })
new Kafka(ottla.clientConfig())
const fault = await ottla.faults.delay(500, { topic: 'orders' })
;(await fault.wasMet()) satisfies boolean
// @ts-expect-error
await startCluster({ nodes: 'three' })
