// Temporary clusters for the tests of applications; api.d.ts has the documentation.
// The package is CommonJS, because Jest loads no ES modules without further settings.
'use strict'

const { faultsAt } = require('./faults.js')
const { serve } = require('./process.js')

/** @import { ClientConfig, Login, Options } from './api.js' */

/** @type {typeof import('./api.js').startCluster} */
const startCluster = async (options = {}) => {
  const { ready, stop } = await serve(argumentsOf(options))
  const { bootstrap, user, password } = ready
  const superUser = user === null || password === null ? undefined : { user, password }
  return {
    bootstrap,
    user,
    password,
    console: ready.console,
    schemaRegistry: ready.schema_registry,
    pid: ready.pid,
    faults: faultsAt(ready.faults),
    clientConfig: (login = superUser) => clientConfig(bootstrap, login),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

/**
 * @param {Options} options
 * @returns {string[]}
 */
function argumentsOf({ nodes = 1, seed, apply = [], login, console, settings = {}, ...others }) {
  const [unknown] = Object.keys(others)
  if (unknown) {
    throw new TypeError(`unknown option '${unknown}'; the options are nodes, seed, apply, login, console, settings`)
  }
  return [
    `--nodes=${nodes}`,
    ...(seed ? [`--seed=${seed}`] : []),
    ...[apply].flat().map((file) => `--apply=${file}`),
    ...(login ? ['--login'] : []),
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
