// Adds to the list of records: a search that continues by itself, and the live view. The script inserts only rows that
// the server has rendered, and never reads an offset.
'use strict'

{
  // The number of rows that the live view keeps.
  const LIVE_ROWS_MAX = 200
  const list = document.querySelector('[data-records]')
  const part = (selector, within = list) => within.querySelector(selector)
  const parse = (html) => new DOMParser().parseFromString(html, 'text/html')
  const rowCount = () => list.querySelectorAll('.record').length

  function say(state, detail = '') {
    const span = (className, textContent) => Object.assign(document.createElement('span'), { className, textContent })
    part('.records-progress').replaceChildren(span('', state), span('muted', detail))
  }

  // ---- Continuing a search

  // The controller of the search that is under way; null if there is none.
  let search = null

  function showSearching(isSearching) {
    const stop = part('[data-stop]')
    const hadFocus = document.activeElement === stop
    stop.hidden = !isSearching
    list.ariaBusy = isSearching ? 'true' : null
    if (hadFocus) part('.records-end a')?.focus()
  }

  function addStep(page) {
    const step = part('[data-records]', page)
    if (!step) throw new Error(part('.problem .message', page)?.textContent ?? 'Load the page again.')
    part('.records-rows').append(...part('.records-rows', step).children)
    if (!part('[data-first]')) part('[data-first]', step)?.remove()
    if (!part('.records-end > .buttons a', step)) part('.records-end > .buttons', step)?.remove()
    for (const selector of ['.records-progress', '.records-end']) {
      part(selector).replaceChildren(...part(selector, step).childNodes)
    }
    const known = new Set([...part('.records-notices').children].map((notice) => notice.textContent))
    const notices = [...part('.records-notices', step).children]
    part('.records-notices').append(...notices.filter((notice) => !known.has(notice.textContent)))
  }

  // Takes steps until `wanted` further records have matched, the search has reached its end, or the user stops it.
  async function continueSearch(wanted) {
    const { signal } = (search = new AbortController())
    const rowsBefore = rowCount()
    showSearching(true)
    try {
      while (part('[data-continue]') && rowCount() - rowsBefore < wanted) {
        const response = await fetch(part('[data-continue]').href, { signal, headers: { 'X-Ottla-Script': '1' } })
        addStep(parse(await response.text()))
      }
    } catch (error) {
      const reason = error instanceof TypeError ? 'The server does not answer.' : error.message
      if (!signal.aborted) say('The search has stopped', reason)
    }
    search = null
    showSearching(false)
  }

  // ---- The live view

  // The stream of new rows; null while the view is paused.
  let stream = null
  // The cursor behind the last rows, from which the view resumes.
  let cursor = null
  // A browser has only six connections to a server, so a hidden tab gives its stream up until it is shown again.
  let resumesWhenShown = false

  function addRows(event) {
    cursor = event.lastEventId
    const rows = part('.records-rows')
    rows.prepend(...parse(event.data).body.firstElementChild.children)
    if (rows.childElementCount <= LIVE_ROWS_MAX) return
    while (rows.childElementCount > LIVE_ROWS_MAX) rows.lastElementChild.remove()
    // The link to older records would now leave out the rows that were removed.
    const again = Object.assign(document.createElement('a'), { className: 'button', href: location.pathname })
    again.search = location.search
    again.textContent = 'Load again to see older records'
    const buttons = Object.assign(document.createElement('div'), { className: 'buttons' })
    buttons.append(again)
    part('.records-end').replaceChildren(buttons)
  }

  function showLive(isLive) {
    list.toggleAttribute('data-is-live', isLive)
    part('[data-toggle-live]').textContent = isLive ? 'Pause' : 'Resume'
    history.replaceState(null, '', location.pathname + location.search + (isLive ? '#live' : ''))
  }

  function pause(state, detail) {
    stream.close()
    stream = null
    showLive(false)
    say(state, detail)
  }

  function goLive() {
    search?.abort()
    const url = new URL(list.dataset.live, location.href)
    if (cursor) url.searchParams.set('cursor', cursor)
    stream = new EventSource(url)
    showLive(true)
    say('Connecting')
    stream.addEventListener('open', () => say('Live', 'New records appear at the top.'))
    stream.addEventListener('rows', addRows)
    stream.addEventListener('notices', ({ data }) => {
      part('.records-notices').replaceChildren(...parse(data).body.firstElementChild.children)
    })
    stream.addEventListener('end', ({ data }) => pause('The live view has ended', JSON.parse(data).message))
    stream.addEventListener('error', () => {
      if (stream.readyState === EventSource.CONNECTING) return say('Connecting', 'The server does not answer.')
      pause('The live view was refused', 'Too many may be open. Load the page again to see any other reason.')
    })
  }

  function click(event) {
    const clicked = (selector) => event.target.closest(selector)
    if (clicked('[data-stop]')) search?.abort()
    else if (clicked('[data-toggle-live]') && stream) pause('Paused')
    else if (clicked('[data-toggle-live]')) goLive()
    else if (clicked('.record > summary') && stream) pause('Paused', 'An open record would move away.')
    else if (clicked('[data-continue]') && !event.ctrlKey && !event.metaKey && !event.shiftKey) {
      event.preventDefault()
      if (stream) pause('Paused')
      if (!search) continueSearch(list.dataset.limit)
      part('[data-stop]').focus()
    }
  }

  function followVisibility() {
    const resumes = resumesWhenShown && !document.hidden
    resumesWhenShown = document.hidden && stream !== null
    if (resumesWhenShown) pause('Paused')
    else if (resumes) goLive()
  }

  if (list) {
    list.addEventListener('click', click)
    document.addEventListener('visibilitychange', followVisibility)
    if (list.dataset.live && location.hash === '#live') goLive()
    else if (part('[data-continue]')) continueSearch(list.dataset.limit - rowCount())
  }
}
