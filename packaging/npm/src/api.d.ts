/// <reference lib="esnext.disposable" />

/**
 * Starts a temporary cluster. Rejects with the broker's reason if the cluster does not start. Under
 * `ottla run --chaos`, a call without options resolves to the cluster of that run, which `stop` leaves running.
 */
export function startCluster(options?: Options): Promise<Cluster>

/** The options of `ottla serve --temporary`. Paths are relative to the working directory. */
export interface Options {
  nodes?: number
  /** A file with topics and records. */
  seed?: string
  /** Files of `ottla apply`, with topics, users, ACLs and quotas. */
  apply?: string | readonly string[]
  /** Whether clients must log in, and ACLs are enforced. */
  login?: boolean
  /** The user of `apply` whose login the clients get, in place of a super user. Implies `login`. */
  user?: string
  /** Whether the web console and the schema registry are served. */
  console?: boolean
  /** Configuration keys of the nodes. */
  settings?: Readonly<Record<string, string | number | boolean>>
}

/** A running cluster. It does not keep Node.js alive, and stops at the latest when this process ends. */
export interface Cluster extends AsyncDisposable {
  /** The addresses of the nodes, separated by commas. */
  readonly bootstrap: string
  /** The user of the clients: that of the option `user`, or with `login` alone a super user. */
  readonly user: string | null
  readonly password: string | null
  /** The name of a super user, if clients must log in. */
  readonly adminUser: string | null
  readonly adminPassword: string | null
  readonly console: string | null
  readonly schemaRegistry: string | null
  readonly pid: number
  readonly faults: Faults
  /** Returns the addresses and the login as options of KafkaJS. The default user is `user`. */
  clientConfig(login?: Login): ClientConfig
  /** Removes the cluster with its data, and resolves when the process has ended. */
  stop(): Promise<void>
}

export interface Login {
  user: string
  password: string
}

export interface ClientConfig {
  brokers: string[]
  sasl?: { mechanism: 'scram-sha-512'; username: string; password: string }
}

/**
 * The faults of a cluster. The first three kinds wait for requests, and the others are done when the promise resolves.
 * A promise rejects if the cluster refuses the fault.
 */
export interface Faults {
  readonly url: string
  /** Answers requests with one of Kafka's errors, such as `NOT_ENOUGH_REPLICAS`. */
  error(error: string, requests: Requests): Promise<Fault>
  /** Answers requests late. */
  delay(ms: number, requests: Requests): Promise<Fault>
  /** Carries requests out, and closes the connection in place of the response. */
  loseResponse(requests: Requests): Promise<Fault>
  /** Closes the connections of clients to one node, or to all. */
  cutConnections(node?: number): Promise<Fault>
  stopNode(node: number): Promise<Fault>
  startNode(node: number): Promise<Fault>
  /** Makes `node` the leader of a partition, by default of partition 0. Without `node`, the cluster chooses one. */
  moveLeader(topic: string, options?: { partition?: number; node?: number }): Promise<Fault>
  rebalance(group: string): Promise<Fault>
  /** Forgets all faults, and starts the nodes that are stopped. */
  clear(): Promise<void>
}

/** The next requests that a fault applies to. At least one of `request`, `topic` and `group` is needed. */
export interface Requests {
  /** Kafka's name of the request, such as `Produce`. */
  request?: string
  topic?: string
  group?: string
  /** The number of requests; 1 by default. */
  count?: number
}

/** A fault that the cluster has accepted. It is known until `Faults.clear`. */
export interface Fault {
  readonly description: string
  readonly count: number
  /** Resolves to how often the fault has happened until now. */
  timesMet(): Promise<number>
  /** Resolves to whether the fault has happened `count` times. */
  wasMet(): Promise<boolean>
}
