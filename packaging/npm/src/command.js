#!/usr/bin/env node
// The command `ottla`. The binary replaces this process, and so gets the signals and sets the exit code.
'use strict'

const { binary, cannotRun } = require('./binary.js')

/** @param {string} path */
function become(path) {
  try {
    process.execve?.(path, ['ottla', ...process.argv.slice(2)])
  } catch (error) {
    throw cannotRun(error)
  }
}

try {
  become(binary())
} catch (error) {
  console.error(`error: ${/** @type {Error} */ (error).message}`)
  process.exitCode = 1
}
