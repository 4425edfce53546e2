// Conveniences beyond htmx. Every page works without scripts. This one runs before the page is shown, so that nothing
// changes under the reader's eyes.
'use strict';

const root = document.documentElement;
root.classList.add('scripted');

// Times are in UTC. Show them in the reader's time zone, without the date if it is today, and UTC in a tooltip.
const region = navigator.languages.find((language) => language.startsWith(root.lang)) ?? root.lang;
const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
// "AM" and "a. m." stay on the line of their time.
const unbroken = (text) => text.replace(/\s[ap]\.?\s?m\b/i, (period) => period.replace(/\s/g, '\u00a0'));
const format = (at, options) => unbroken(new Intl.DateTimeFormat(region, options).format(at));

function localizeTime(time) {
  time.dataset.local = '';
  // The time that something lasts already has a tooltip.
  if (time.title) return;
  time.title = time.textContent;
  const at = new Date(time.dateTime);
  const date = at.toDateString() === new Date().toDateString() ? {} : { dateStyle: 'medium' };
  const deadline = { day: 'numeric', month: 'short', hour: 'numeric', minute: '2-digit' };
  time.textContent = format(at, 'minute' in time.dataset ? deadline : { ...date, timeStyle: 'medium' });
  // "p.m." at the end of a sentence needs only one full stop.
  if (time.nextSibling?.textContent.startsWith('.')) time.textContent = time.textContent.replace(/\.$/, '');
}

// The labels and tooltips of charts begin with an hour.
function localizeHour(label) {
  label.dataset.local = '';
  const hour = format(new Date(label.dataset.hour), { hour: '2-digit', minute: '2-digit' });
  label.textContent = label.textContent.replace(/^\d\d:\d\d( UTC)?/, hour);
}

function localizeField(field) {
  field.dataset.local = '';
  if (!field.value) return;
  const at = new Date(`${field.value}Z`);
  field.value = new Date(at - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

// While the page loads, the parser may still add text to the last element.
function isComplete(element) {
  if (document.readyState !== 'loading') return true;
  for (let node = element; node; node = node.parentNode) if (node.nextSibling) return true;
  return false;
}

function localize() {
  const each = (selector, change) => {
    for (const element of document.querySelectorAll(`${selector}:not([data-local])`)) if (isComplete(element)) change(element);
  };
  each('time[datetime]', localizeTime);
  each('[data-hour]', localizeHour);
  each('input[type=datetime-local]', localizeField);
  each('[data-zone]', (element) => { element.dataset.local = ''; element.textContent = zone; });
}
// Observers run before the browser paints, also after htmx has added something.
new MutationObserver(localize).observe(root, { childList: true, subtree: true });
document.addEventListener('DOMContentLoaded', localize);

// A form sends its local times in UTC, and a day with the distances of its two midnights from UTC.
document.addEventListener('formdata', ({ target, formData }) => {
  for (const { name, value } of target.querySelectorAll('input[type=datetime-local]')) formData.set(name, new Date(value).toJSON() ?? value);
  const day = formData.get('day');
  if (!day) return;
  const offsetAt = (time) => (new Date(`${day}T${time}`) - new Date(`${day}T${time}Z`)) / 60_000;
  formData.set('offset', offsetAt('00:00'));
  formData.set('end_offset', offsetAt('24:00'));
}, true);

// A list goes by a day or by two times. Entering one empties the other, because they would rarely overlap.
document.addEventListener('input', ({ target }) => {
  for (const field of target.closest('#period-menu')?.querySelectorAll('input') ?? []) if (field.type !== target.type) field.value = '';
});

// Only the browser knows which day yesterday was. The button then sends its form.
document.addEventListener('click', ({ target }) => {
  if (target.id !== 'yesterday') return;
  const now = new Date();
  const day = document.getElementById('day');
  day.valueAsNumber = Date.UTC(now.getFullYear(), now.getMonth(), now.getDate() - 1);
  day.dispatchEvent(new Event('input', { bubbles: true }));
});

document.addEventListener('submit', (event) => {
  // Some forms wait for a receiver. A second click would send them twice.
  if (event.submitter?.ariaBusy) event.preventDefault();
  else event.submitter?.setAttribute('aria-busy', 'true');
});
// The browser may show the page again as it was left.
addEventListener('pageshow', () => document.querySelectorAll('[aria-busy]').forEach((it) => it.removeAttribute('aria-busy')));

// A form that is refused gets a page instead of a redirect. Back and Reload then open the form's page, and send nothing.
const formPage = document.querySelector('meta[name=form-page]');
if (formPage) history.replaceState(null, '', formPage.content + location.hash);

function showSessionEnded() {
  const note = Object.assign(document.createElement('p'), { id: 'session-ended', className: 'note warn', role: 'alert' });
  note.textContent = document.querySelector('meta[name=session-ended]').content;
  if (!document.getElementById('session-ended')) document.getElementById('content').prepend(note);
}

// A background request without a session leaves the page as it is, and says so until a request succeeds.
document.addEventListener('htmx:after:request', ({ detail }) => {
  const { ok, status } = detail.ctx.response.raw;
  if (ok) document.getElementById('session-ended')?.remove();
  if (status === 401) showSessionEnded();
});

// A part of a form with data-sends sends only the fields that it names, so that passwords stay in the browser.
document.addEventListener('htmx:config:request', ({ detail }) => {
  const { sourceElement, request } = detail.ctx;
  const names = sourceElement.dataset.sends?.split(',');
  if (!names) return;
  for (const name of new Set(request.body.keys())) if (!names.includes(name)) request.body.delete(name);
});

// A form with data-keeps-input has the value "unsaved" once something was typed. The browser then asks before the page is left.
document.addEventListener('input', ({ target }) => {
  if (target.name && target.form?.matches('[data-keeps-input]') && !target.matches('select')) target.form.dataset.keepsInput = 'unsaved';
});
document.addEventListener('click', ({ target }) => {
  if (target.matches('[data-discards-input]')) target.closest('form').dataset.keepsInput = '';
});
addEventListener('beforeunload', (event) => {
  if (document.querySelector('[data-keeps-input=unsaved]')) event.preventDefault();
});

// Another language loads the page again. What was typed waits in the tab's storage until then.
document.addEventListener('submit', ({ target }) => {
  const fields = [...document.querySelectorAll('[data-keeps-input] :is(input, textarea)[id]')];
  if (target.id !== 'language-form' || !fields.length) return;
  sessionStorage.setItem('typed', JSON.stringify(fields.map(({ id, value }) => ({ id, value }))));
  for (const { form } of fields) form.dataset.keepsInput = '';
});
document.addEventListener('DOMContentLoaded', () => {
  for (const { id, value } of JSON.parse(sessionStorage.getItem('typed') ?? '[]')) {
    const field = document.getElementById(id);
    if (!field?.form || field.value === value) continue;
    field.value = value;
    field.form.dataset.keepsInput = 'unsaved';
    field.closest('details')?.setAttribute('open', '');
  }
  sessionStorage.removeItem('typed');
});

/** Says why a form was not sent. `response` is an error page, if there was an answer. */
async function showNotSent(form, response) {
  const errorPage = new DOMParser().parseFromString(await response?.text() ?? '', 'text/html');
  const cause = errorPage.querySelector('main [role=alert]')?.textContent ?? '';
  const note = Object.assign(document.createElement('p'), { id: 'not-sent', className: 'note warn', role: 'alert' });
  note.textContent = `${document.querySelector('meta[name=not-sent]').content} ${cause}`;
  form.append(note);
  note.scrollIntoView({ block: 'nearest' });
}

// An error page would take the place of such a form. So it is only sent if its page still opens. Otherwise it waits, for
// example until the user has signed in again in another tab.
let checkedForm;
document.addEventListener('submit', async (event) => {
  const { target: form, submitter } = event;
  if (event.defaultPrevented || !('keepsInput' in form.dataset)) return;
  if (form === checkedForm) {
    form.dataset.keepsInput = '';
    return;
  }
  event.preventDefault();
  document.getElementById('not-sent')?.remove();
  const response = await fetch(location.pathname, { headers: { 'HX-Request': 'true' } }).catch(() => undefined);
  submitter?.removeAttribute('aria-busy');
  if (response?.status === 401) {
    showSessionEnded();
    document.getElementById('session-ended').scrollIntoView();
  } else if (response?.ok) {
    checkedForm = form;
    form.requestSubmit(submitter);
    checkedForm = undefined;
  } else {
    showNotSent(form, response);
  }
});

// A page in a frame tells its host how high it is. Only the operator's sites can be that host.
if (parent !== window) {
  const tellHeight = () => parent.postMessage({ type: 'recadero:height', height: Math.ceil(root.getBoundingClientRect().height) }, '*');
  document.addEventListener('DOMContentLoaded', () => new ResizeObserver(tellHeight).observe(root));
}

const COPIED_MS = 2000;

/** Says for a moment that a button has copied its text. The label of an icon is for screen readers only. */
function confirmCopy(button) {
  if (button.classList.contains('copied')) return;
  const label = button.querySelector('[aria-live]') ?? button;
  const before = [...label.childNodes];
  label.textContent = button.dataset.copied;
  button.classList.add('copied');
  setTimeout(() => {
    label.replaceChildren(...before);
    button.classList.remove('copied');
  }, COPIED_MS);
}

/** Copies the text of an element, and returns whether the browser has allowed it. If not, the text stays selected. */
async function copy(source) {
  try {
    await navigator.clipboard.writeText(source.textContent);
    return true;
  } catch {
    // Without https, or in a frame without the permission clipboard-write, there is only the old way.
    getSelection().selectAllChildren(source);
    return document.execCommand('copy');
  }
}

function askToCopyByHand(button) {
  document.getElementById('copy-hint')?.remove();
  const hint = Object.assign(document.createElement('span'), { id: 'copy-hint', className: 'cause', role: 'alert' });
  hint.textContent = document.querySelector('meta[name=copy-hint]').content;
  button.after(hint);
}

// Buttons with data-copy copy the text of the element with that id.
document.addEventListener('click', async (event) => {
  const button = event.target.closest('[data-copy]');
  if (button) {
    if (await copy(document.getElementById(button.dataset.copy))) confirmCopy(button);
    else askToCopyByHand(button);
  }
  for (const menu of document.querySelectorAll('.menu[open]')) if (!menu.contains(event.target)) menu.open = false;
});
document.addEventListener('keydown', (event) => {
  if (event.key !== 'Escape') return;
  const menu = event.target.closest('.menu[open]');
  if (menu) {
    menu.open = false;
    menu.querySelector('summary').focus();
  } else if (document.querySelector('#panel:not([hidden])')) {
    leavePanel();
  }
});

// Without a catalogue, a webhook gets either all events or the types in the field.
document.addEventListener('input', ({ target }) => {
  const field = document.querySelector('[data-only-types]');
  if (target === field && field.value.trim()) field.form.querySelector('[name=events][value=""]').checked = true;
  else if (field && target.id === 'events') field.value = '';
});

// A long catalogue of event types can be filtered. The options of a type are loaded when someone asks for them.
const OPENED_TYPES_MAX = 100;

function filterTypes(filter) {
  const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = (type) => words.every((word) => type.firstElementChild.textContent.toLowerCase().includes(word));
  for (const type of document.querySelectorAll('.catalogue .event-type')) type.hidden = !matches(type);
  const count = document.querySelectorAll('.catalogue .event-type:not([hidden])').length;
  for (const group of document.querySelectorAll('.catalogue > details')) {
    group.hidden = !group.querySelector('.event-type:not([hidden])');
    group.open = words.length ? count <= OPENED_TYPES_MAX : Boolean(group.querySelector(':checked, .is-set'));
  }
  const status = document.getElementById('no-types');
  status.textContent = count ? '' : status.dataset.text;
}
document.addEventListener('input', (event) => event.target.id === 'type-filter' && filterTypes(event.target));
// Enter would save the form.
document.addEventListener('keydown', (event) => event.target.id === 'type-filter' && event.key === 'Enter' && event.preventDefault());
document.addEventListener('toggle', ({ target }) => {
  if (!target.matches('.catalogue > [open]')) return;
  const button = document.getElementById('load-options').content;
  for (const type of target.querySelectorAll('.event-type:not(:has(.options))')) type.append(button.cloneNode(true));
}, true);
document.addEventListener('click', async ({ target }) => {
  if (!target.dataset.options) return;
  const type = target.closest('.event-type');
  const url = `${target.dataset.options}?event_type=${encodeURIComponent(type.querySelector('input').value)}`;
  await htmx.ajax('get', url, { source: target, target: target.parentNode, select: '.options', swap: 'outerHTML' });
  type.querySelector('summary')?.click();
  type.querySelector('summary')?.focus();
});

// On wide screens, an event opens in a panel next to the list. The list's URL then names the event, so a copied link and a
// reload show both. Going back closes the panel.
const isWide = matchMedia('(min-width: 80em)');
/** The title of the list, the URL of the open event, and the path of the link that the focus returns to. */
const panelState = {};
let requested;

function isEventLink(link, panel) {
  const { events } = panel.dataset;
  return link.pathname.startsWith(events) && !link.pathname.slice(events.length).includes('/');
}

/** The URL of the list with an event, or without one. */
function listUrl(event) {
  const url = new URL(location);
  url.searchParams.delete('open');
  url.searchParams.delete('attempt');
  if (event) {
    url.searchParams.set('open', decodeURIComponent(event.pathname.split('/').at(-1)));
    const attempt = new URLSearchParams(event.search).get('attempt');
    if (attempt) url.searchParams.set('attempt', attempt);
  }
  return url;
}

/** The URL of the event that the list's URL names. */
function openEvent(panel) {
  const { searchParams } = new URL(location);
  const [id, attempt] = [searchParams.get('open'), searchParams.get('attempt')];
  return id && new URL(`${panel.dataset.events}${encodeURIComponent(id)}${attempt ? `?attempt=${attempt}` : ''}`, location);
}

async function openInPanel(link, panel) {
  const { href, pathname } = link;
  if (requested === href) return;
  requested = href;
  const { title } = document;
  const shown = document.getElementById('event');
  await htmx.ajax('get', href, { source: panel, target: '#panel-event', select: '#event' }).catch(() => {});
  // Another event was selected since.
  if (requested !== href) return;
  requested = undefined;
  const event = document.getElementById('event');
  // The response was something else, for example because the session has ended.
  if (!event || event === shown) return location.assign(href);
  if (!panelState.href) Object.assign(panelState, { title, pathname });
  panelState.href = href;
  if (openEvent(panel)) history.replaceState(history.state, '', listUrl(link));
  else history.pushState({ isPanel: true }, '', listUrl(link));
  markOpenRow(pathname);
  panel.hidden = false;
  panel.scrollTop = 0;
  panel.focus({ preventScroll: true });
}

/** Marks the row of the event with this path, and no other. */
function markOpenRow(pathname) {
  for (const link of document.querySelectorAll('.event-list th > a')) link.closest('tr').classList.toggle('open', link.pathname === pathname);
}

function closePanel(panel) {
  markOpenRow();
  panel.hidden = true;
  document.getElementById('panel-event').replaceChildren();
  if (panelState.title) document.title = panelState.title;
  panelState.href = undefined;
  // The list may have been refreshed since.
  [...document.links].find((link) => link.pathname === panelState.pathname)?.focus();
}

function leavePanel() {
  if (history.state?.isPanel) return history.back();
  // The page was opened with the panel.
  history.replaceState(null, '', listUrl());
  closePanel(document.getElementById('panel'));
}

document.addEventListener('click', (event) => {
  const panel = document.getElementById('panel');
  const link = event.target.closest('a');
  if (event.target.closest('#panel > p > button')) leavePanel();
  if (!panel || !link || !isWide.matches || !isEventLink(link, panel)) return;
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  openInPanel(link, panel);
});
function followUrl() {
  const panel = document.getElementById('panel');
  const event = panel && openEvent(panel);
  if (event && isWide.matches && event.href !== panelState.href) openInPanel(event, panel);
  else if (panel && !event && !panel.hidden) closePanel(panel);
}
addEventListener('popstate', followUrl);
document.addEventListener('DOMContentLoaded', followUrl);

// Parts with data-live refresh automatically, but not while someone uses them: nothing moves under the pointer, and the
// focus, a selection and an open section stay. The attribute can name what else must not move under the pointer.
// Figures and the headings of slim boxes cover so much of a page that a resting pointer would stop it.
// A pointer that has not moved since the page was opened is only where the previous page's button was.
let hasPointerMoved = false;
document.addEventListener('pointermove', () => { hasPointerMoved = true; }, { once: true });
const isLive = (element) => element.dataset.live !== undefined;
function isInUse(part) {
  const selection = getSelection();
  const hovered = ['a:not(.figures a)', 'button', 'summary:not(.slim > *)', 'select', part.dataset.live].filter(Boolean).map((it) => `${it}:hover`);
  return part.querySelector([...(hasPointerMoved ? hovered : []), ':focus', 'details[open]:not([hx-preserve])'].join())
    || (!selection.isCollapsed && part.contains(selection.anchorNode));
}
document.addEventListener('htmx:before:request', (event) => {
  if (isLive(event.detail.ctx.sourceElement) && document.hidden) event.preventDefault();
});

// A page says that it is out of date if a background request fails, or if a part that is in use has missed a change of state.
// The response has the reason in the element with data-reason.
const outdatedParts = new Set();
const reasonIn = (html) => new DOMParser().parseFromString(html, 'text/html').querySelector('[data-reason]')?.textContent;

function showOutdated(source, reason) {
  const { content, dataset } = document.querySelector('meta[name=outdated]');
  const note = Object.assign(document.createElement('p'), { id: 'outdated', className: 'note warn', role: 'alert' });
  note.append(`${content} ${reason ?? dataset.unreachable} `);
  // The other requests come from forms, whose input a reload would lose.
  if (isLive(source)) {
    outdatedParts.add(source.id);
    note.append(Object.assign(document.createElement('a'), { href: '', textContent: dataset.reload }));
  }
  const shown = document.getElementById('outdated');
  if (!shown) document.getElementById('content').prepend(note);
  else if (shown.textContent !== note.textContent) shown.replaceWith(note);
}

function hideOutdated(source) {
  outdatedParts.delete(source.id);
  if (!outdatedParts.size) document.getElementById('outdated')?.remove();
}

document.addEventListener('htmx:after:request', (event) => {
  const { sourceElement: source, response, text } = event.detail.ctx;
  // An ended session has its own note.
  if (response.status === 401) return hideOutdated(source);
  if (!response.raw.ok) return showOutdated(source, reasonIn(text));
  if (!isLive(source) || !isInUse(source)) return hideOutdated(source);
  event.preventDefault();
  const change = reasonIn(text);
  return change ? showOutdated(source, `${change}.`) : hideOutdated(source);
});
document.addEventListener('htmx:error', ({ detail }) => {
  if (detail.ctx && !detail.ctx.response) showOutdated(detail.ctx.sourceElement);
});
// A screen reader would repeat a message that is replaced by the same one.
document.addEventListener('htmx:before:swap', (event) => {
  const { target, text } = event.detail.ctx;
  if (target.role === 'status' && target.innerHTML === text) event.preventDefault();
});
