// The rules for all JavaScript and CSS of the repository. .ci/scripts copies this file to where it installs ESLint.
'use strict'

const css = require('@eslint/css').default
const js = require('@eslint/js')
const globals = require('globals')

const consoleScripts = 'crates/tools/console/assets/*.js'
const writesHtml = ['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({
  property,
  message: 'Use textContent, or parse the HTML of the server with DOMParser.',
}))

module.exports = [
  { ...js.configs.recommended, files: ['**/*.{js,cjs,mjs}'] },
  {
    files: ['**/*.js'],
    rules: { 'no-var': 'error', 'prefer-const': 'error', eqeqeq: ['error', 'smart'], strict: ['error', 'global'] },
  },
  { files: ['**/*.js'], ignores: [consoleScripts], languageOptions: { sourceType: 'commonjs', globals: globals.node } },
  { files: ['**/*.mjs'], languageOptions: { globals: globals.nodeBuiltin } },
  // The driver has functions that run in the page.
  { files: ['tests/foreign/browser/*.js'], languageOptions: { globals: globals.browser } },
  {
    files: [consoleScripts],
    languageOptions: { sourceType: 'script', globals: globals.browser },
    rules: {
      'no-eval': 'error',
      'no-implied-eval': 'error',
      'no-implicit-globals': ['error', { lexicalBindings: true }],
      'no-restricted-properties': ['error', ...writesHtml],
      // JavaScript rounds an offset of 64 bits.
      'no-restricted-globals': ['error', 'parseInt', 'parseFloat', 'Number'],
    },
  },
  {
    files: ['**/*.css'],
    plugins: { css },
    language: 'css/css',
    rules: {
      ...css.configs.recommended.rules,
      // The variables of console.css serve all style sheets.
      'css/no-invalid-properties': ['error', { allowUnknownVariables: true }],
      // Browsers that lack these properties lose only a nicety. All of them have `fit-content` for the tracks of grids.
      'css/use-baseline': [
        'error',
        {
          available: 'newly',
          allowProperties: ['accent-color', 'resize', 'user-select'],
          allowFunctions: ['fit-content'],
        },
      ],
    },
  },
]
