// Adds to pages that work without it: the theme, local times, copy buttons, values of charts, refreshing, and previews
// while the user types. It computes with no number of the cluster, and inserts only text or the server's own HTML.
'use strict'

{
  const PREVIEW_DELAY_MS = 250
  const REQUEST_DEADLINE_MS = 60_000
  const REFRESH_DEADLINE_MS = 15_000
  const root = document.documentElement
  const byId = (id) => document.getElementById(id)

  function element(tag, className, ...content) {
    const made = document.createElement(tag)
    made.className = className
    made.append(...content)
    return made
  }

  function onClick(selector, handle) {
    document.addEventListener('click', (event) => {
      const target = event.target.closest(selector)
      if (target) handle(target)
    })
  }

  // ---- The theme

  const systemIsDark = matchMedia('(prefers-color-scheme: dark)')
  const isDark = () => (root.dataset.theme ? root.dataset.theme === 'dark' : systemIsDark.matches)

  function withStorage(use) {
    try {
      return use(localStorage)
    } catch {
      // A browser may forbid storage. The theme then lasts only for this page.
      return null
    }
  }

  function showTheme(theme) {
    if (theme) root.dataset.theme = theme
    else delete root.dataset.theme
    document.querySelector('[data-theme-switch]')?.setAttribute('aria-pressed', isDark())
  }

  // A switch back to the system's theme forgets the choice, so that the console follows the system again.
  function switchTheme() {
    const wanted = isDark() ? 'light' : 'dark'
    const theme = isDark() === systemIsDark.matches ? wanted : null
    withStorage((storage) => (theme ? storage.setItem('ottla-theme', theme) : storage.removeItem('ottla-theme')))
    showTheme(theme)
  }

  // ---- Times

  const two = (part) => String(part).padStart(2, '0')

  function offsetAt(date) {
    const minutes = Math.abs(date.getTimezoneOffset())
    return `${date.getTimezoneOffset() > 0 ? '-' : '+'}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}`
  }

  // A time with its date has its offset, so that a copy of it means the same in each form and command.
  function localTime(date, precision) {
    const days = `${two(date.getMonth() + 1)}-${two(date.getDate())}`
    const minutes = `${two(date.getHours())}:${two(date.getMinutes())}`
    const seconds = `${minutes}:${two(date.getSeconds())}`
    const whole = `${date.getFullYear()}-${days} ${seconds}`
    const milliseconds = `${whole}.${String(date.getMilliseconds()).padStart(3, '0')}`
    return { days, minutes, seconds }[precision] ?? `${precision ? milliseconds : whole} ${offsetAt(date)}`
  }

  // The server reads a time without an offset as UTC, but a user types the times that the pages show. The offset is
  // added to all that a form sends, so that a preview and its confirmation have the same time.
  function addOffsets({ target: form, formData }) {
    for (const { name, value } of form.querySelectorAll('[data-takes-time]')) {
      const typed = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d)?(?:\.\d+)?))?$/.exec(value.trim())
      const [, day, time = '00:00'] = typed ?? []
      const date = new Date(`${day}T${time}`)
      if (typed && date.toJSON()) formData.set(name, `${day} ${time} ${offsetAt(date)}`)
    }
  }

  function showLocalTimes(within) {
    for (const time of within.querySelectorAll('[data-time]')) {
      // A record's time may lie beyond the years that a browser knows. It stays in UTC.
      const date = new Date(time.dataset.time)
      if (date.toJSON()) time.textContent = localTime(date, time.dataset.show)
      time.removeAttribute('data-time')
    }
  }

  // ---- Copying

  // Browsers offer `navigator.clipboard` only with TLS and on loopback.
  function copyBySelection(text) {
    const put = (event) => {
      event.clipboardData.setData('text/plain', text)
      event.preventDefault()
    }
    document.addEventListener('copy', put)
    const isCopied = document.execCommand('copy')
    document.removeEventListener('copy', put)
    return isCopied
  }

  async function copy(button) {
    const code = button.parentElement.querySelector('code')
    const text = button.dataset.copy || code.textContent
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false)
    if (!isCopied && code) getSelection().selectAllChildren(code)
    const result = isCopied || copyBySelection(text) ? 'Copied' : 'The browser refused to copy'
    button.dataset.copied = byId('announcement').textContent = result
    setTimeout(() => {
      delete button.dataset.copied
      byId('announcement').textContent = ''
    }, 1500)
  }

  // ---- Values of charts

  let pointedAt = null

  function showReading() {
    for (const old of document.querySelectorAll('.cursor, .reading')) old.remove()
    if (!pointedAt?.plot?.isConnected) return
    const { plot, clientX } = pointedAt
    const { labels, readings } = JSON.parse(plot.dataset.readings)
    const box = plot.getBoundingClientRect()
    const distance = ([percent]) => Math.abs(box.left + (percent * box.width) / 100 - clientX)
    const nearest = readings.reduce((best, next) => (distance(next) < distance(best) ? next : best), readings[0])
    if (!nearest) return
    const [percent, time, values] = nearest
    const legend = plot.parentElement.querySelectorAll('.legend li')
    const row = (label, index) =>
      element('li', legend[index].className, label, ' ', element('strong', '', values[index]))
    const heading = element('div', 'muted', localTime(new Date(time)))
    const reading = element('div', 'reading', heading, element('ul', 'legend', ...labels.map(row)))
    const cursor = element('div', 'cursor')
    plot.append(cursor, reading)
    const x = (percent * box.width) / 100
    const left = percent > 50 ? x - reading.offsetWidth - 10 : x + 10
    cursor.style.left = `${x}px`
    reading.style.left = `${Math.max(-box.left, Math.min(left, box.width - reading.offsetWidth))}px`
  }

  function point(event) {
    const plot = event.target.closest?.('[data-readings]')
    if (!plot && !pointedAt) return
    pointedAt = plot && { plot, clientX: event.clientX }
    showReading()
  }

  // ---- Loading a page in the background

  // Returns `{ page, isOk }` if the server has sent a page of the console, and otherwise `{ failure }` with a sentence.
  async function load(url, deadlineMs, options) {
    try {
      const headers = { 'X-Ottla-Script': '1' }
      const response = await fetch(url, { ...options, headers, signal: AbortSignal.timeout(deadlineMs) })
      if (response.status === 401 || new URL(response.url).pathname === `${root.dataset.prefix}/ui/login`) {
        return { failure: 'Your login has ended.', isLoggedOut: true }
      }
      const text = await response.text()
      // The guards refuse in plain text, with their advice.
      if (response.headers.get('Content-Type')?.startsWith('text/plain')) return { failure: text.slice(0, 1000) }
      const page = new DOMParser().parseFromString(text, 'text/html')
      if (!page.getElementById('page')) return { failure: `The server answers with the status ${response.status}.` }
      showLocalTimes(page)
      return { page, isOk: response.ok }
    } catch {
      return { failure: 'The server does not answer.' }
    }
  }

  const problemOf = (page) => page.querySelector('.problem .message')?.textContent ?? 'The server reports an error.'

  function loginLink() {
    return Object.assign(element('a', '', 'Log in again'), { href: location.pathname + location.search })
  }

  // Returns the text by which an old node is matched with a new one. A row is known by its first link or cell.
  function keyOf(node) {
    if (!(node instanceof Element)) return node.nodeName
    const row = node.nodeName === 'TR' ? (node.querySelector('a') ?? node.firstElementChild)?.textContent : ''
    return `${node.nodeName} ${node.getAttribute('id')} ${node.classList[0]} ${row}`
  }

  // Makes `old` equal to `fresh` and keeps as many nodes as it can, and with them focus, scroll positions and open
  // details.
  function patch(old, fresh) {
    if (!(old instanceof Element)) {
      if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue
      return
    }
    if (old.hasAttribute('data-keep') || old.isEqualNode(fresh)) return
    for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
      if (name === 'open' || old.getAttribute(name) === fresh.getAttribute(name)) continue
      if (fresh.hasAttribute(name)) old.setAttribute(name, fresh.getAttribute(name))
      else old.removeAttribute(name)
    }
    const unmatched = Map.groupBy(old.childNodes, keyOf)
    const pairs = [...fresh.childNodes].map((child) => [unmatched.get(keyOf(child))?.shift(), child])
    for (const gone of [...unmatched.values()].flat()) gone.remove()
    let place = old.firstChild
    for (const [kept, child] of pairs) {
      if (kept === place) place = place.nextSibling
      else old.insertBefore(kept ?? child, place)
      if (kept) patch(kept, child)
    }
  }

  function update(old, fresh) {
    const focused = document.activeElement
    patch(old, fresh)
    // A node loses the focus when it moves, as a row does whose place in the order has changed.
    if (focused !== document.activeElement && focused?.isConnected) focused.focus({ preventScroll: true })
  }

  // ---- Refreshing

  function startRefreshing(page) {
    const button = page.querySelector('[data-pause]')
    let loadedAt = new Date()
    let shownFailure
    let isLoading = false
    let timer

    // Text that the user has selected must not change before it is copied.
    const hasSelection = () => !getSelection().isCollapsed && page.contains(getSelection().anchorNode)
    const mustWait = () => document.hidden || button.hasAttribute('data-paused') || hasSelection()

    function showFailure(failure, isLoggedOut) {
      // A screen reader repeats the message at each change.
      if (failure === shownFailure) return
      shownFailure = failure
      const age = element('strong', '', `This page is out of date: it is from ${localTime(loadedAt, 'seconds')}.`)
      const next = isLoggedOut ? loginLink() : 'The console keeps trying.'
      byId('stale').replaceChildren(...(failure ? [age, ` ${failure} `, next] : []))
    }

    function show({ page: fresh, isOk, failure, isLoggedOut }) {
      if (!isOk) return showFailure(failure ?? problemOf(fresh), isLoggedOut)
      showFailure(undefined)
      if (mustWait()) return
      loadedAt = new Date()
      update(page, fresh.getElementById('page'))
      showReading()
    }

    async function refresh() {
      if (isLoading) return
      clearTimeout(timer)
      isLoading = true
      if (!mustWait()) show(await load(location.href, REFRESH_DEADLINE_MS))
      isLoading = false
      schedule()
    }

    function schedule() {
      if (page.dataset.refreshMs) timer = setTimeout(refresh, page.dataset.refreshMs)
    }

    button.addEventListener('click', () => {
      button.textContent = button.toggleAttribute('data-paused') ? 'Resume' : 'Pause'
      refresh()
    })
    document.addEventListener('visibilitychange', refresh)
    schedule()
  }

  // ---- Previews of actions

  // The form's `data-state` is `pending` from a change of a value until its preview is shown, then `settled`, and
  // `sent` when the user has applied the action.
  function startPreviews(form) {
    const part = (selector) => form.querySelector(selector)
    const setState = (state) => form.setAttribute('data-state', state)
    let latest = 0
    let timer

    function showInstead(...message) {
      part('.result').replaceChildren()
      part('.hint').replaceChildren(...message)
      part('.hint').hidden = false
    }

    function showErrors(page) {
      for (const error of form.querySelectorAll('[data-error]')) {
        error.textContent = page?.getElementById(error.id)?.textContent ?? ''
        error.parentElement.querySelector('[name]').setAttribute('aria-invalid', error.textContent !== '')
      }
    }

    function show({ page, failure, isLoggedOut }) {
      const outcome = page?.getElementById('outcome')
      if (outcome) update(byId('outcome'), outcome)
      else showInstead(failure ?? problemOf(page), ' ', isLoggedOut ? loginLink() : '')
      showErrors(page)
      setState('settled')
    }

    async function preview(turn) {
      if (part(':invalid')) return show({ failure: 'Fill in the required fields to see a preview.' })
      const body = new URLSearchParams(new FormData(form))
      body.set('step', 'preview')
      const result = await load(form.getAttribute('action'), REQUEST_DEADLINE_MS, { method: 'POST', body })
      if (turn === latest) show(result)
    }

    function previewAfter(delayMs) {
      clearTimeout(timer)
      setState('pending')
      part('button[value=apply]').disabled = true
      timer = setTimeout(preview, delayMs, ++latest)
    }

    form.addEventListener('input', () => previewAfter(PREVIEW_DELAY_MS))
    form.addEventListener('submit', (event) => {
      const isApply = event.submitter?.value === 'apply'
      if (isApply && form.getAttribute('data-state') === 'settled') return setState('sent')
      // A second click must not apply the action twice.
      event.preventDefault()
      if (!isApply) previewAfter(0)
    })
    // The back button may bring a form back whose preview is long out of date.
    addEventListener('pageshow', (event) => event.persisted && previewAfter(0))
    setState('settled')
    const firstField = part('[aria-invalid=true]') ?? part(':is(input, textarea, select):invalid')
    firstField?.focus()
  }

  // ---- Keys

  function pressKey(event) {
    if (event.key === 'Escape' && pointedAt) {
      pointedAt = null
      showReading()
    }
    const isTyping = event.target.closest?.('input, textarea, select')
    if (event.key !== '/' || event.ctrlKey || event.metaKey || isTyping) return
    const filter = document.querySelector('[role=search] :is(input[type=text], input[type=search], textarea)')
    if (!filter) return
    event.preventDefault()
    filter.focus()
    filter.select()
  }

  // This part runs before the first paint.
  root.dataset.scripted = ''
  showTheme(withStorage((storage) => storage.getItem('ottla-theme')))

  document.addEventListener('DOMContentLoaded', () => {
    showTheme(root.dataset.theme)
    systemIsDark.addEventListener('change', () => showTheme(root.dataset.theme))
    onClick('[data-theme-switch]', switchTheme)
    onClick('[data-copy]', copy)
    onClick('[data-back]', () => (history.length > 1 ? history.back() : location.assign(`${root.dataset.prefix}/ui/`)))
    document.addEventListener('keydown', pressKey)
    document.addEventListener('formdata', addOffsets)
    document.addEventListener('pointermove', point)
    document.addEventListener('pointerdown', point)

    showLocalTimes(document)
    new MutationObserver(() => showLocalTimes(document)).observe(document.body, { childList: true, subtree: true })
    const zone = document.querySelector('[data-zone]')
    if (zone) zone.textContent = `Times in your zone, now ${offsetAt(new Date())}`

    if (byId('page')?.dataset.refreshMs) startRefreshing(byId('page'))
    const form = document.querySelector('form[data-action]')
    if (form) startPreviews(form)
    document.querySelector('.entrance input:invalid, .filters [aria-invalid=true]')?.focus()
  })
}
