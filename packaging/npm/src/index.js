// Temporary clusters for the tests of applications; api.d.ts has the documentation.
// The package is CommonJS, because Jest loads no ES modules without further settings.
'use strict'

const { faultsAt } = require('./faults.js')
const { serve } = require('./process.js')

/** @import { ClientConfig, Login, Options } from './api.js' */

const CHAOS_VARIABLE = 'OTTLA_CHAOS_CLUSTER'

/** @type {typeof import('./api.js').startCluster} */
const startCluster = async (options = {}) => {
  const { ready, stop } = await clusterFor(options)
  const { bootstrap, user, password } = ready
  const ownLogin = user === null || password === null ? undefined : { user, password }
  return {
    bootstrap,
    user,
    password,
    adminUser: ready.admin_user,
    adminPassword: ready.admin_password,
    console: ready.console,
    schemaRegistry: ready.schema_registry,
    pid: ready.pid,
    faults: faultsAt(ready.faults),
    clientConfig: (login = ownLogin) => clientConfig(bootstrap, login),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

/**
 * Starts a cluster, or takes that of `ottla run --chaos`, which outlives each test.
 * @param {Options} options
 * @returns {ReturnType<typeof serve>}
 */
async function clusterFor(options) {
  const ofChaos = process.env[CHAOS_VARIABLE]
  const hasOptions = Object.values(options).some((value) => value !== undefined)
  if (ofChaos && !hasOptions) return { ready: JSON.parse(ofChaos), stop: async () => {} }
  return serve(argumentsOf(options))
}

/**
 * @param {Options} options
 * @returns {string[]}
 */
function argumentsOf({ nodes = 1, seed, apply = [], login, user, console, settings = {}, ...others }) {
  const [unknown] = Object.keys(others)
  if (unknown) {
    const known = 'nodes, seed, apply, login, user, console, settings'
    throw new TypeError(`unknown option '${unknown}'; the options are ${known}`)
  }
  return [
    `--nodes=${nodes}`,
    ...(seed ? [`--seed=${seed}`] : []),
    ...[apply].flat().map((file) => `--apply=${file}`),
    ...(login || user !== undefined ? ['--login'] : []),
    ...(user === undefined ? [] : [`--client-user=${user}`]),
    ...(console ? ['--console=0'] : []),
    ...Object.entries(settings).map(([key, value]) => `--set=${key}=${value}`),
  ]
}

/**
 * @param {string} bootstrap
 * @param {Login | undefined} login
 * @returns {ClientConfig}
 */
function clientConfig(bootstrap, login) {
  const brokers = bootstrap.split(',')
  if (!login) return { brokers }
  return { brokers, sasl: { mechanism: 'scram-sha-512', username: login.user, password: login.password } }
}

module.exports = { startCluster }
