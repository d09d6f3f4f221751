// Values of a model in the papers' notation: matrices as matrices, sets as entries, records by their names.

import { classes, html } from "./dom.js";

const ABSENT = Symbol("no such part");
const MOST_ON_A_LINE = 36;
const LONGEST_CONTENTS = 60;
const CONTAINERS = ["list", "deque", "set", "frozenset", "dict", "defaultdict", "OrderedDict"];

// How an index from 0 and an entry of a set are written. Built-in models count from 1, and the course puts names in place of the numbers.
export const notation = { index: (i) => String(i + 1), entry: show };

export function show(value) {
  if (value === null) return "–";
  if (Array.isArray(value)) return `(${joined(value)})`;
  if (isList(value)) return `${value.class === "list" ? "" : value.class}[${joined(value.value)}]`;
  if (typeof value !== "object") return String(value);
  if (unwrap(value) !== value) return show(unwrap(value));
  if (isMessage(value)) return `${value.sender}.${value.number}`;
  const kind = kindOf(value);
  if (kind === "set") return `{${joined(value.set)}}`;
  if (kind === "map") return `{${value.map.map(([key, item]) => `${show(key)}: ${show(item)}`).join(", ")}}`;
  if (kind === "text") return Object.values(value)[0];
  if (hasClass(value)) {
    const fields = fieldsOf(value);
    return `${value.class}(${fields.map(([name, item]) => (fields.length > 1 ? `${name}=` : "") + show(item)).join(", ")})`;
  }
  return `(${joined(Object.values(value))})`;
}

// What a signal says besides its kind, as in commit(1.1, (2,1)); "" if it says no more.
export function showContents(control, kind) {
  const value = unwrap(control);
  if (value === null || value === kind) return "";
  let parts = [show(value)];
  if (Array.isArray(value)) parts = (value[0] === kind ? value.slice(1) : value).map(show);
  else if (isRecord(value)) parts = fieldsOf(value).filter(([, item]) => item !== kind).map(([name, item]) => `${name}=${show(item)}`);
  const text = parts.join(", ");
  return text && `(${text.length > LONGEST_CONTENTS ? `${text.slice(0, LONGEST_CONTENTS - 1)}…` : text})`;
}

// Whether a message, such as "1.2", occurs in a value.
export function holdsMessage(value, message) {
  if (value === null || typeof value !== "object") return false;
  return isMessage(value) ? show(value) === message : Object.values(value).some((part) => holdsMessage(part, message));
}

export function same(a, b) {
  return JSON.stringify(a) === JSON.stringify(b);
}

// A state or control information as an element. `marks` may hold `before`, the value before the step; `other`, the value
// in the other run; and `lit`, the paths of parts that make a packet wait (blockers.py). With `part`
// (assignments.js), each part is a button; Tab reaches the first, and the arrow keys the others (keys.js).
export function render(value, marks = {}) {
  const element = renderPart(value, marks);
  element.querySelector(".part")?.setAttribute("tabindex", "0");
  return element;
}

function renderPart(value, marks) {
  const content = unwrap(value);
  const list = Array.isArray(content) ? content : null;
  const rows = list?.map(unwrap);
  if (isRecord(content) && fieldsOf(content).length) return record(content, marks);
  if (isMatrix(rows)) return table("matrix", rows[0], rows.map((row, i) => [html("th", { scope: "row" }, notation.index(i)), cells(row, within(marks, i))]));
  if (list?.length > 1 && list.every(isScalar)) return table("vector", list, [cells(list, marks)]);
  if (kindOf(content) === "set") return entries(content.set, marks, "set", notation.entry);
  if (kindOf(content) === "map") return entries(content.map, marks, "map", ([key, item]) => `${show(key)}: ${show(item)}`);
  if (list?.length && (show(value).length > MOST_ON_A_LINE || rows.every((item) => kindOf(item) === "set"))) {
    return html("ol", { class: "rows", start: Number(notation.index(0)) === 0 ? "0" : "1" }, list.map((item, i) => html("li", {}, renderPart(item, within(marks, i)))));
  }
  return marked("span", value, marks, "leaf");
}

// The part of a value at a path, and its name, such as DELIV[1]. The path ends early at the entry of a set.
export function partAt(value, path) {
  let [name, part] = ["", value];
  for (const key of path) {
    part = typeof key === "number" && part.class ? part.value : unwrap(part);
    if (kindOf(part) === "set") return { name, part: part.set[key], isEntry: true };
    if (kindOf(part) === "map") {
      [name, part] = [`${name}[${show(part.map[key][0])}]`, part.map[key][1]];
      continue;
    }
    name += typeof key === "number" ? `[${notation.index(key)}]` : name ? `.${key}` : key;
    part = part[key];
  }
  return { name, part, isEntry: false };
}

function within({ before, other, lit = [], part }, key) {
  const inner = (value) => (value === undefined ? undefined : value !== null && Object.hasOwn(unwrap(value), key) ? unwrap(value)[key] : ABSENT);
  const name = typeof key === "number" ? `[${notation.index(key)}]` : part?.name ? `.${key}` : key;
  return { before: inner(before), other: inner(other), lit: lit.filter((path) => path[0] === key).map((path) => path.slice(1)), part: narrow(part, name, inner) };
}

// A part within a part: its name as in value_changes.py, and how to read it from a whole state.
function narrow(part, name, inner) {
  return part && { ...part, name: part.name + name, read: (whole) => inner(part.read(whole)) };
}

function button(text, part) {
  return part ? html("button", { class: "part", tabindex: "-1", "data-part": part.name, "aria-current": part.isSelected(part.name) && "true", onclick: () => part.select(part) }, text) : text;
}

function marked(tag, value, { before, other, lit, part }, kind) {
  const differsFrom = (one) => one !== undefined && !same(value, one);
  const title = differsFrom(before) && before !== ABSENT && `was ${show(before)}`;
  return html(tag, { class: classes(kind, differsFrom(before) && "new", differsFrom(other) && "differs", lit?.length && "blocks"), title }, button(show(value), part));
}

function record(value, marks) {
  return html("dl", { class: "record", title: hasClass(value) && value.class }, fieldsOf(value).map(([name, item]) => html("div", {}, html("dt", {}, button(name, within(marks, name).part)), html("dd", {}, renderPart(item, within(marks, name))))));
}

function cells(row, marks) {
  return row.map((item, i) => marked("td", item, within(marks, i), item === 0 && "zero"));
}

function table(kind, columns, rows) {
  const head = html("tr", {}, kind === "matrix" && html("th"), columns.map((_, i) => html("th", { scope: "col" }, notation.index(i))));
  return html("table", { class: kind }, html("thead", {}, head), html("tbody", {}, rows.map((row) => html("tr", {}, row))));
}

function entries(items, marks, kind, text) {
  const itemsOf = (value) => (value === undefined ? items : kindOf(unwrap(value)) === kind ? unwrap(value)[kind] : []);
  const [before, other] = [itemsOf(marks.before), itemsOf(marks.other)].map((some) => new Set(some.map(text)));
  const entry = (shown, kinds, word, part) => html("li", { class: kinds, title: word, "aria-label": word && `${word}: ${shown}` }, button(shown, part));
  // An entry of a set is no part of its own: it stands for the set.
  const partOf = (item) => (kind === "set" ? marks.part : narrow(marks.part, `[${marks.part?.nameKey(item[0])}]`, (map) => unwrap(map)?.map?.find?.(([key]) => same(key, item[0]))));
  // A key of a mapping that gets another value is changed, not removed and added.
  const identify = kind === "map" ? ([key]) => JSON.stringify(key) : text;
  const [kept, old] = [new Set(items.map(identify)), new Map(itemsOf(marks.before).map((item) => [identify(item), text(item)]))];
  const change = (item) => (old.has(identify(item)) ? `was ${old.get(identify(item))}` : "added");
  const found = items.map(text).map((shown, i) =>
    entry(shown, classes(!before.has(shown) && "new", !other.has(shown) && "differs", within(marks, i).lit.length && "blocks"), !before.has(shown) && change(items[i]), partOf(items[i])));
  const gone = [...old].filter(([key]) => !kept.has(key)).map(([, shown]) => entry(shown, "gone", "removed"));
  return found.length || gone.length ? html("ul", { class: "entries" }, found, gone) : html("span", { class: "leaf" }, button("{}", marks.part));
}

function kindOf(value) {
  if (value === null || typeof value !== "object" || Array.isArray(value)) return "other";
  const names = Object.keys(value);
  if (names.length === 1) {
    const content = value[names[0]];
    if (names[0] === "set" && Array.isArray(content)) return "set";
    if (names[0] === "map" && Array.isArray(content) && content.every((p) => Array.isArray(p) && p.length === 2)) return "map";
    if ((names[0] === "int" || names[0] === "text") && typeof content === "string") return "text";
  }
  return names.length ? "record" : "other";
}

function isList(value) {
  return (value?.class === "list" || value?.class === "deque") && Array.isArray(value.value);
}

// The contents of a Python list, deque, set or dict, without the name of its class; any other value as it is.
function unwrap(value) {
  const isContainer = hasClass(value) && Object.keys(value).join() === "class,value" && CONTAINERS.includes(value.class);
  return isContainer ? value.value : value;
}

function hasClass(value) {
  return typeof value?.class === "string" && Object.keys(value)[0] === "class";
}

// The [name, value] of each field of a record. Its class is no field.
export function fieldsOf(value) {
  return Object.entries(value).slice(hasClass(value) ? 1 : 0);
}

function isMessage(value) {
  return kindOf(value) === "record" && fieldsOf(value).map(([name]) => name).join() === "sender,number,dests";
}

export function isRecord(value) {
  return kindOf(unwrap(value)) === "record" && !isMessage(value);
}

function isScalar(value) {
  return value === null || typeof value !== "object" || kindOf(value) === "text";
}

function isMatrix(value) {
  return (
    Array.isArray(value) && value.length > 1 && value.every((row) => Array.isArray(row) && row.length > 1 && row.length === value[0].length && row.every((item) => isScalar(item) || show(item).length < 9))
  );
}

function joined(values) {
  const apart = values.length && (values.every(Array.isArray) || values.every((v) => v !== null && typeof v === "object" && !Array.isArray(v)));
  return values.map(show).join(apart ? ", " : ",");
}
