// The process of a temporary cluster.
'use strict'

const { spawn } = require('node:child_process')
const { createInterface } = require('node:readline')
// Tests may replace the global timers with fakes.
const { clearTimeout, setTimeout } = require('node:timers')
const { binary, cannotRun } = require('./binary.js')

const STOP_MS_MAX = 30_000

/**
 * The line that the broker prints when it serves.
 * @typedef {object} Ready
 * @property {string} bootstrap
 * @property {string} faults
 * @property {number} pid
 * @property {string | null} user
 * @property {string | null} password
 * @property {string | null} admin_user
 * @property {string | null} admin_password
 * @property {string | null} console
 * @property {string | null} schema_registry
 */

/**
 * @param {string[]} options
 * @returns {Promise<{ ready: Ready, stop: () => Promise<void> }>}
 */
async function serve(options) {
  // The kernel closes the pipe to stdin even if this process is killed, and the broker then stops.
  const command = ['serve', '--temporary', '--stop-with-stdin', '--faults', ...options]
  // In Jest, `process.env` is a copy, which `spawn` would not use by itself.
  const child = spawn(binary(), command, { env: process.env })
  const closed = new Promise((resolve) => child.once('close', resolve))
  const ready = JSON.parse(await firstLine(child))
  // A test that forgets to stop its cluster must still end.
  const pipes = /** @type {import('node:net').Socket[]} */ ([child.stdin, child.stdout, child.stderr])
  for (const handle of [child, ...pipes]) handle.unref()

  async function stop() {
    child.stdin.destroy()
    child.ref()
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX)
    await closed
    clearTimeout(timer)
  }
  return { ready, stop }
}

/**
 * Resolves to the first line of stdout, or rejects with the log if there is none. Copies the log to our stderr.
 * @param {import('node:child_process').ChildProcessWithoutNullStreams} child
 * @returns {Promise<string>}
 */
function firstLine(child) {
  let log = ''
  const collect = (/** @type {string} */ text) => (log += text)
  child.stderr.setEncoding('utf8').on('data', collect)
  child.stderr.on('data', (text) => process.stderr.write(text))
  return new Promise((resolve, reject) => {
    child.on('error', (error) => reject(cannotRun(error)))
    child.once('close', (code, signal) => {
      reject(new Error(`Ottla did not start (${signal ?? `exit code ${code}`}): ${log.trim()}`))
    })
    createInterface({ input: child.stdout }).once('line', (line) => {
      child.stderr.off('data', collect)
      resolve(line)
    })
  })
}

module.exports = { serve }
