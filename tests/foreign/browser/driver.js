// Drives Chromium through the console for tests/console/browser.rs, and checks each page that it loads.
// Usage: driver.js URL. Each line of stdin is a job, and gets one line on stdout; see ../README.md.
'use strict'

const fs = require('fs')
const path = require('path')
const readline = require('readline')
const { createRequire } = require('module')

const installed = createRequire(path.join(process.env.OTTLA_NODE_MODULES, 'package.json'))
const { chromium } = installed('playwright-core')
const axeSource = fs.readFileSync(installed.resolve('axe-core/axe.min.js'), 'utf8')

// Only a test that fails waits this long.
const DEADLINE_MS = 60_000
const WIDE = { width: 1280, height: 800 }
const NARROW = { width: 400, height: 800 }
// Colours come from a few variables, so the first pages show all their pairs in the dark theme.
const DARK_PAGES = 4
const WCAG = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa']

// The console comes first. An identity provider may follow.
const origins = process.argv.slice(2).map((url) => new URL(url).origin)
const screenshots = process.env.OTTLA_SCREENSHOTS
const checkedKinds = new Set()
// The errors that the page has caused since the last job.
const faults = []
let pictures = 0
let page

// The headless shell renders the same pages as the whole browser, with less CPU time.
function findChromium() {
  const onPath = process.env.PATH.split(path.delimiter).map((dir) => path.join(dir, 'chromium-headless-shell'))
  return process.env.OTTLA_CHROMIUM ?? onPath.find((file) => fs.existsSync(file))
}

async function start() {
  const offline = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--disable-quic']
  const onlyLoopback = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost'
  const args = [...offline, onlyLoopback, '--no-first-run', '--disable-gpu']
  const browser = await chromium.launch({ executablePath: findChromium(), args, timeout: DEADLINE_MS })
  const context = await browser.newContext({
    viewport: WIDE,
    reducedMotion: 'reduce',
    timezoneId: 'Asia/Kolkata',
    permissions: ['clipboard-read', 'clipboard-write'],
  })
  context.setDefaultTimeout(DEADLINE_MS)
  page = await context.newPage()
  watch()
  return browser
}

function watch() {
  page.on('pageerror', (error) => faults.push(`a script failed: ${error.stack}`))
  page.on('crash', () => faults.push('the page crashed'))
  page.on('dialog', (dialog) => {
    faults.push(`a script opened a dialog: ${dialog.message()}`)
    return dialog.dismiss()
  })
  page.on('console', (message) => {
    if (/Content.Security.Policy/i.test(message.text())) faults.push(message.text())
  })
  page.on('request', (request) => {
    const url = new URL(request.url())
    if (!origins.includes(url.origin)) faults.push(`a request went to another origin: ${url}`)
  })
  page.on('response', (response) => {
    const isAsset = ['stylesheet', 'script', 'image'].includes(response.request().resourceType())
    if (response.status() === 500 || (isAsset && response.status() >= 400)) {
      faults.push(`${response.url()} has the status ${response.status()}`)
    }
  })
}

// Returns the first true result of `attempt`. Playwright's own waiting evaluates text, which the page's policy forbids.
async function until(what, attempt) {
  const deadline = Date.now() + DEADLINE_MS
  for (let pauseMs = 20; ; pauseMs = Math.min(pauseMs * 1.5, 250)) {
    const result = await attempt().catch((error) => {
      if (!/context was destroyed|navigat/.test(error.message)) throw error
    })
    if (result) return result
    if (faults.length > 0 || Date.now() > deadline) throw new Error(`waited in vain for ${what}`)
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

const mainText = () => page.evaluate(() => (document.querySelector('main') ?? document.body).innerText)
const squeezed = (text) => text.replace(/\s+/g, ' ')

// Waits until the page has loaded and no preview or search is under way, and checks the page if it is new. On a slow
// machine the server sends a list of records unfinished, and the page's script fetches the rest.
async function settle() {
  const state = await until('the page to load and to finish its preview or search', () =>
    page.evaluate(() => {
      const isBusy = document.querySelector('[data-state=pending], [aria-busy=true], [data-leaves]')
      if (document.readyState !== 'complete' || isBusy) return null
      const isNew = !window.isKnownToDriver
      window.isKnownToDriver = true
      return { isNew }
    }),
  )
  if (state.isNew) await check()
}

// Returns a name that is equal for pages that differ only in their data. It runs in the page.
function kindOfPage() {
  const has = (selector) => document.querySelector(`main ${selector}`) !== null
  const route = location.pathname.replace(/^\/ui\/topics\/[^/]+/, '/ui/topics/topic').replace(/\/\d+/g, '/n')
  // All forms without a preview are made of the same fields.
  const isBlankForm = has('[data-action]') && !has('.preview')
  const states = { empty: !has('table') && has('.empty'), problem: has('.problem'), unknown: has('.callout.unknown') }
  const suffixes = Object.keys(states).filter((state) => states[state])
  return [isBlankForm ? 'form' : route.slice('/ui/'.length) || 'overview', ...suffixes].join(' ')
}

async function check(name) {
  const kind = await page.evaluate(kindOfPage)
  await photograph(name ?? kind)
  if (name === undefined && checkedKinds.has(kind)) return
  const isFirst = checkedKinds.size === 0
  checkedKinds.add(kind)
  // The console doesn't refresh a hidden page, so nothing changes under the checks.
  await page.evaluate(() => void Object.defineProperty(document, 'hidden', { value: true, configurable: true }))
  if (await page.evaluate(() => !window.axe)) await page.evaluate(`${axeSource};0`)
  // The frame is equal on all pages.
  await checkAccessibility('light', isFirst || name !== undefined ? 'html' : 'main', { type: 'tag', values: WCAG })
  if (checkedKinds.size <= DARK_PAGES || name !== undefined) {
    await page.emulateMedia({ colorScheme: 'dark' })
    await checkAccessibility('dark', 'html', { type: 'rule', values: ['color-contrast'] })
    if (name !== undefined) await photograph(`${name} dark`)
    await page.emulateMedia({ colorScheme: 'light' })
  }
  await page.setViewportSize(NARROW)
  await checkWidth()
  if (name !== undefined) await photograph(`${name} narrow`)
  await page.setViewportSize(WIDE)
  await page.evaluate(() => delete document.hidden)
}

async function checkAccessibility(theme, selector, runOnly) {
  const findings = await page.evaluate(
    async ([selector, runOnly]) => {
      const { violations } = await window.axe.run(selector, { runOnly, preload: false, resultTypes: ['violations'] })
      const describe = (node) => `  ${node.html.slice(0, 200)}\n  ${node.failureSummary.replaceAll('\n', ' ')}`
      return violations
        .filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .map(({ id, help, nodes }) => [`${id}: ${help}`, ...nodes.slice(0, 3).map(describe)].join('\n'))
    },
    [selector, runOnly],
  )
  faults.push(...findings.map((finding) => `axe-core, in the ${theme} theme: ${finding}`))
}

async function checkWidth() {
  await until('the narrow window', () => page.evaluate((width) => innerWidth === width, NARROW.width))
  const excess = await page.evaluate(() => {
    const { scrollWidth, clientWidth } = document.documentElement
    if (scrollWidth <= clientWidth) return null
    const sticksOut = (one) => one.getBoundingClientRect().right > clientWidth && !one.parentElement.closest('.table')
    const culprits = [...document.querySelectorAll('body *')].filter(sticksOut).slice(0, 3)
    return `${scrollWidth} pixels, because of\n${culprits.map((one) => `  ${one.outerHTML.slice(0, 200)}`).join('\n')}`
  })
  if (excess) faults.push(`in a window of ${NARROW.width} pixels the page has ${excess}`)
}

async function photograph(name) {
  if (!screenshots) return
  const file = `${String(++pictures).padStart(3, '0')}-${name.replace(/[^\w-]+/g, '-')}.png`
  await page.screenshot({ path: path.join(screenshots, file), fullPage: true, caret: 'initial' })
}

// Returns the first visible link, button or summary with this name. One in <main> goes before one in the frame.
function control(name) {
  const exactly = new RegExp(`^\\s*${name.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')}\\s*$`)
  const within = (scope) =>
    scope
      .getByRole('link', { name, exact: true })
      .or(scope.getByRole('button', { name, exact: true }))
      .or(scope.locator('summary:visible').filter({ hasText: exactly }))
      .first()
  return until(`a link, button or summary named "${name}"`, async () => {
    for (const found of [within(page.locator('main')), within(page)]) if (await found.count()) return found
  })
}

const jobs = {
  async open({ path }) {
    await page.goto(origins[0] + path)
    await settle()
  },

  async click({ name }) {
    await settle()
    // Playwright returns when a navigation that the click has begun is committed.
    await (await control(name)).click()
    await settle()
  },

  async fill({ label, value }) {
    const field = page.getByLabel(label, { exact: true }).and(page.locator('input, select, textarea')).first()
    await until(`a field with the label "${label}"`, () => field.count())
    const type = await field.evaluate((one) => one.type)
    if (type === 'checkbox') await field.setChecked(value === 'true')
    else if (type === 'select-one') await field.selectOption({ value })
    else await field.fill(value)
  },

  async apply({ title }) {
    await settle()
    const button = page.locator('[data-action] button[value=apply]')
    if ((await button.count()) === 0) throw new Error('the page has no form of an action')
    const label = await button.textContent()
    if (label !== title) throw new Error(`the button of the action is named "${label}"`)
    if (await button.isDisabled()) throw new Error('the values have no preview that could be applied')
    await check()
    const command = await page.locator('.equivalent code').textContent()
    await Promise.all([page.waitForEvent('load'), button.click()])
    await settle()
    if (await page.locator('[data-action] .problem').count()) throw new Error('the action failed')
    return command
  },

  async press({ key }) {
    const focused = page.locator(':focus')
    // Only a key that is pressed in an element makes Playwright wait for a navigation.
    if (await focused.count()) await focused.press(key)
    else await page.keyboard.press(key)
    await settle()
  },

  async download({ name }) {
    const found = await control(name)
    const [download] = await Promise.all([page.waitForEvent('download'), found.click()])
    return [...fs.readFileSync(await download.path())]
  },

  async sees({ text }) {
    await until(`the text "${text}"`, async () => squeezed(await mainText()).includes(squeezed(text)))
  },

  async look({ name }) {
    await settle()
    await check(name)
  },

  text: () => settle().then(mainText),
  count: ({ selector }) => settle().then(() => page.locator(selector).count()),
  texts: async ({ selector }) => {
    await settle()
    return (await page.locator(selector).allTextContents()).map((text) => squeezed(text).trim())
  },
  path: () => page.evaluate(() => location.pathname + location.search),
  evaluate: ({ script }) => page.evaluate(script),
  holds: ({ script }) => until(script, () => page.evaluate(`Boolean(${script})`)),
  offline: ({ is_offline }) => page.context().setOffline(is_offline),
}

async function respond(job) {
  const result = await jobs[job.op](job).catch((error) => void faults.push(error.message))
  if (faults.length === 0) return { ok: result ?? null }
  await photograph('failure').catch(() => {})
  const text = await mainText().catch((error) => error.message)
  return { error: `${faults.splice(0).join('\n')}\n--- ${page.url()} shows:\n${text.slice(0, 4000)}` }
}

async function main() {
  const browser = await start()
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await respond(JSON.parse(line))))
  }
  await browser.close()
}

main().catch((error) => {
  console.error(error)
  process.exit(1)
})
