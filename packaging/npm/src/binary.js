// Finds the binary in this package.
'use strict'

const { existsSync } = require('node:fs')
const { machine } = require('node:os')
const { join } = require('node:path')

const elsewhere = "On other systems, run Ottla's container image, for example with Testcontainers."

/** @returns {string} */
function binary() {
  if (process.platform !== 'linux') throw new Error(`Ottla needs Linux, but this is ${process.platform}. ${elsewhere}`)
  const path = join(__dirname, '..', 'bin', machine(), 'ottla')
  if (!existsSync(path)) {
    throw new Error(`this package of Ottla has no binary for ${machine()}; install the package for that processor`)
  }
  return path
}

/**
 * Explains why the system did not run the binary. Without glibc, as on Alpine, it only reports a missing file.
 * @param {unknown} cause
 * @returns {Error}
 */
function cannotRun(cause) {
  return new Error(`cannot run Ottla (${cause}). It needs Linux with glibc. ${elsewhere}`, { cause })
}

module.exports = { binary, cannotRun }
