// Faults on request: the client of a temporary cluster's route `/faults`.
'use strict'

const { once } = require('node:events')
const { Agent, request } = require('node:http')
const { json } = require('node:stream/consumers')

/** @import { Fault, Faults } from './api.js' */

const RESPONSE_MS_MAX = 120_000
// Unlike `fetch` and the global agent, this agent takes no proxy from the environment.
const agent = new Agent()

/**
 * @param {string} url
 * @returns {Faults}
 */
function faultsAt(url) {
  /** @type {(kind: string, fields: object) => Promise<Fault>} */
  const add = async (kind, fields) => {
    const { id, description, count } = await exchange('POST', url, { kind, ...fields })
    const timesMet = async () => (await exchange('GET', `${url}/${id}`)).met
    return { description, count, timesMet, wasMet: async () => (await timesMet()) === count }
  }
  return {
    url,
    error: (error, requests) => add('error', { error, ...requests }),
    delay: (ms, requests) => add('delay', { ms, ...requests }),
    loseResponse: (requests) => add('lose-response', requests),
    cutConnections: (node) => add('cut-connections', { node }),
    stopNode: (node) => add('stop-node', { node }),
    startNode: (node) => add('start-node', { node }),
    moveLeader: (topic, options) => add('move-leader', { topic, ...options }),
    rebalance: (group) => add('rebalance', { group }),
    clear: async () => void (await exchange('DELETE', url)),
  }
}

/**
 * @param {string} method
 * @param {string} url
 * @param {object} [body]
 * @returns {Promise<{ id: number, description: string, count: number, met: number }>}
 */
async function exchange(method, url, body) {
  const headers = { 'Content-Type': 'application/json' }
  const sent = request(url, { method, headers, agent, timeout: RESPONSE_MS_MAX })
  sent.on('timeout', () => sent.destroy(new Error('timed out')))
  let response, /** @type {any} */ result
  try {
    ;[response] = await once(sent.end(body && JSON.stringify(body)), 'response')
    result = await json(response)
  } catch (cause) {
    throw new Error(`the cluster did not answer at ${url}: ${cause}`, { cause })
  }
  if (response.statusCode !== 200) throw new Error(result.error)
  return result
}

module.exports = { faultsAt }
