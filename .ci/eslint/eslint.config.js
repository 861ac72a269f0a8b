// The rules for all JavaScript of the repository. .ci/scripts copies this file to where it installs ESLint.
'use strict'

const js = require('@eslint/js')
const globals = require('globals')

module.exports = [
  js.configs.recommended,
  {
    files: ['**/*.js'],
    languageOptions: { sourceType: 'commonjs', globals: globals.node },
    rules: { 'no-var': 'error', 'prefer-const': 'error', eqeqeq: ['error', 'smart'], strict: ['error', 'global'] },
  },
]
