// Values of a model in the papers' notation: matrices as matrices, sets as entries, records by their names.

import { classes, html } from "./dom.js";

const ABSENT = Symbol("no such part");
const MOST_ON_A_LINE = 36;
const MOST_CELLS_PER_ENTRY = 5;
const LONGEST_CONTENTS = 60;
const CONTAINERS = ["list", "deque", "set", "frozenset", "dict", "defaultdict", "OrderedDict"];

// How an index from 0, a message such as "1.2" and an entry of a set are written. notation.js sets them for a run.
// `blank` gives the process of which an entry says nothing. An `optional` field is shown only if it is not empty.
export const notation = { index: (i) => String(i + 1), message: (message) => message, entry: show, blank: () => null, optional: [] };

export function show(value) {
  if (value === null) return "–";
  if (Array.isArray(value)) return `(${joined(value)})`;
  if (isList(value)) return `${value.class === "list" ? "" : value.class}[${joined(value.value)}]`;
  if (typeof value !== "object") return String(value);
  if (unwrap(value) !== value) return show(unwrap(value));
  if (isMessage(value)) return notation.message(idOf(value));
  if (isPacket(value)) return show(value.message) + (value.control === null ? "" : ` with ${show(value.control)}`);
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
  return isMessage(value) ? idOf(value) === message : Object.values(value).some((part) => holdsMessage(part, message));
}

export function same(a, b) {
  return JSON.stringify(a) === JSON.stringify(b);
}

// A state or control information as an element. `marks` may hold `before`, the value before the step; `other`, the value
// in the other run; and `lit`, the paths of parts that make a packet wait (blockers.py). With `part`
// (assignments.js), each part is a button; Tab reaches the first, and the arrow keys the others (keys.js).
// `fault(item, name of its part)` gives a further class (faults.js), and `onGone(item)` explains a removed entry.
export function render(value, marks = {}) {
  const element = renderPart(value, marks);
  element.querySelector(".part")?.setAttribute("tabindex", "0");
  return element;
}

function renderPart(value, marks) {
  const content = unwrap(value);
  const list = Array.isArray(content) ? content : null;
  const rows = list?.map(unwrap);
  if (isPacket(content)) return packet(content, marks);
  if (isRecord(content) && fieldsOf(content).length) return record(content, marks);
  if (list && [list, unwrap(marks.before)].some(isBuffer)) return buffer(list, marks);
  const grid = matrix(content, marks) || vector(content, marks);
  if (grid) return withGone(grid, content, marks);
  if (kindOf(content) === "set") return entries(content.set, marks, "set", notation.entry);
  if (kindOf(content) === "map" && content.map.some(([, item]) => isPacket(item) || isBuffer(unwrap(item)))) {
    const fields = childrenOf(content, marks).map((child) => html("div", {}, html("dt", {}, child.label), html("dd", {}, renderPart(child.item, child.marks))));
    return withGone(html("dl", { class: "record" }, fields), content, marks);
  }
  if (kindOf(content) === "map") return entries(content.map, marks, "map", showPair);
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

// The name of the part at a path of field names, keys and indices, such as M[1][3].
export function nameOfPath(value, path) {
  let [name, part] = ["", unwrap(value)];
  for (const key of path) {
    const isMap = kindOf(part) === "map";
    name += isMap ? `[${show(key)}]` : typeof key === "number" ? `[${notation.index(key)}]` : name ? `.${key}` : key;
    part = unwrap(isMap ? valueOfKey(part, key) : part?.[key]);
  }
  return name;
}

function valueOfKey(map, key) {
  const pair = unwrap(map)?.map?.find?.(([one]) => same(one, key));
  return pair ? pair[1] : ABSENT;
}

function showPair([key, item]) {
  return `${show(key)}: ${show(item)}`;
}

// The items of a list or a mapping, each as { key, label, item, marks }; none for any other value.
function childrenOf(value, marks) {
  const content = unwrap(value);
  if (Array.isArray(content)) return content.map((item, key) => ({ key, label: notation.index(key), item, marks: within(marks, key) }));
  if (kindOf(content) !== "map") return [];
  return content.map.map(([key, item], i) => {
    const inner = (map) => (map === undefined ? undefined : valueOfKey(map, key));
    const lit = (marks.lit ?? []).filter((path) => path[0] === i).map((path) => path.slice(1));
    const part = narrow(marks.part, `[${marks.part?.nameKey(key)}]`, inner);
    return { key, label: show(key), item, marks: { ...marks, before: inner(marks.before), other: inner(marks.other), lit, part } };
  });
}

function within({ before, other, lit = [], part, ...rest }, key) {
  const inner = (value) => (value === undefined ? undefined : value !== null && Object.hasOwn(unwrap(value), key) ? unwrap(value)[key] : ABSENT);
  const name = typeof key === "number" ? `[${notation.index(key)}]` : part?.name ? `.${key}` : key;
  return { ...rest, before: inner(before), other: inner(other), lit: lit.filter((path) => path[0] === key).map((path) => path.slice(1)), part: narrow(part, name, inner) };
}

// A part within a part: its name as in value_changes.py, and how to read it from a whole state.
function narrow(part, name, inner) {
  return part && { ...part, name: part.name + name, read: (whole) => inner(part.read(whole)) };
}

function button(text, part) {
  return part ? html("button", { class: "part", tabindex: "-1", "data-part": part.name, "aria-current": part.isSelected(part.name) && "true", onclick: () => part.select(part) }, text) : text;
}

function marked(tag, value, { before, other, lit, part, fault }, kind) {
  const differsFrom = (one) => one !== undefined && !same(value, one);
  const title = differsFrom(before) && before !== ABSENT && `was ${show(before)}`;
  return html(tag, { class: classes(kind, differsFrom(before) && "new", differsFrom(other) && "differs", lit?.length && "blocks", fault?.(value, part?.name)), title }, button(show(value), part));
}

function record(value, marks) {
  const fields = fieldsOf(value).filter(([name, item]) => !notation.optional.includes(name) || item?.length !== 0);
  return html("dl", { class: "record", title: hasClass(value) && value.class }, fields.map(([name, item]) => html("div", {}, html("dt", {}, button(name, within(marks, name).part)), html("dd", {}, renderPart(item, within(marks, name))))));
}

// A packet in a state: the name of its message, and its header.
function packet(value, marks) {
  const header = value.control !== null && [html("span", { class: "muted" }, "with"), renderPart(value.control, { ...within(marks, "control"), before: undefined, fault: undefined })];
  return html("div", { class: "stored-packet" }, marked("b", value.message, within(marks, "message"), "leaf"), header);
}

// A list of packets, messages or structs around them. One that only moves to another index has not changed.
function buffer(list, marks) {
  const before = Array.isArray(unwrap(marks.before)) ? unwrap(marks.before) : list;
  const left = before.filter((old) => !list.some((item) => same(old, item)));
  // An entry whose other fields have changed is still that of its message.
  const olds = list.map((item) => before.find((old) => same(old, item)) ?? left.find((old) => !isPacket(old) && same(messageOfEntry(old), messageOfEntry(item))) ?? ABSENT);
  const kept = list.map((item, i) => html("li", {}, renderPart(item, { ...within(marks, i), before: olds[i] })));
  const gone = left.filter((old) => !olds.includes(old)).map((item) => goneEntry(item, show(messageOfEntry(item) || item), marks));
  return html("ul", { class: "entries" }, kept, gone);
}

function cell(child) {
  return child ? marked("td", child.item, child.marks, child.item === 0 && "zero") : html("td");
}

function table(kind, columns, rows) {
  const head = html("tr", {}, kind === "matrix" && html("td"), columns.map((label) => html("th", { scope: "col" }, label)));
  return html("table", { class: kind }, html("thead", {}, head), html("tbody", {}, rows.map((row) => html("tr", {}, row))));
}

// A list of scalars, or a mapping from numbers to numbers, as one row; false for any other value.
function vector(content, marks) {
  const children = childrenOf(content, marks);
  const fits = ({ key, item }) => (Array.isArray(content) ? isScalar(item) : [key, item].every(Number.isInteger));
  return children.length > 1 && children.every(fits) && table("vector", children.map(({ label }) => label), [children.map(cell)]);
}

// Lists or mappings in each other, or a mapping from pairs to numbers, as a grid; false for any other value.
function matrix(content, marks) {
  const children = childrenOf(content, marks);
  const hasPairs = children.every(({ key }) => Array.isArray(key) && key.length === 2 && key.every(Number.isInteger));
  const cells = hasPairs ? children.map((child) => ({ ...child, row: String(child.key[0]), label: String(child.key[1]) }))
    : children.flatMap((row) => childrenOf(row.item, row.marks).map((child) => ({ ...child, row: row.label })));
  const [rows, columns] = ["row", "label"].map((axis) => [...new Set(cells.map((one) => one[axis]))].sort((a, b) => a - b || 0));
  const isOfLists = Array.isArray(content) && isMatrix(content.map(unwrap));
  const isSquare = rows.length === children.length && rows.length === columns.length && cells.length >= rows.length * (rows.length - 1);
  const isGrid = hasPairs ? rows.length * columns.length <= MOST_CELLS_PER_ENTRY * cells.length : isSquare;
  if (!isOfLists && !(isGrid && rows.length > 1 && columns.length > 1 && cells.every(({ item }) => Number.isInteger(item)))) return false;
  const byPlace = new Map(cells.map((one) => [`${one.row} ${one.label}`, one]));
  return table("matrix", columns, rows.map((row) => [html("th", { scope: "row" }, row), columns.map((column) => cell(byPlace.get(`${row} ${column}`)))]));
}

// Without a recorded reason, a removed entry leads to the last assignment of its container.
function goneEntry(item, shown, { onGone, part }) {
  const onclick = () => onGone?.(item) || part?.select(part);
  return html("li", { class: "gone", title: "removed" }, onGone || part ? html("button", { class: "part", "aria-label": `removed: ${shown}`, onclick }, shown) : shown);
}

// The element of a mapping, followed by the keys that it has lost.
function withGone(element, content, marks) {
  const old = kindOf(unwrap(marks.before)) === "map" ? unwrap(marks.before).map : [];
  const gone = old.filter(([key]) => valueOfKey(content, key) === ABSENT).map((pair) => goneEntry(pair, showPair(pair), marks));
  return gone.length ? html("div", {}, element, html("ul", { class: "entries" }, gone)) : element;
}

function entries(items, marks, kind, text) {
  const itemsOf = (value) => (value === undefined ? items : kindOf(unwrap(value)) === kind ? unwrap(value)[kind] : []);
  const [before, other] = [itemsOf(marks.before), itemsOf(marks.other)].map((some) => new Set(some.map((item) => JSON.stringify(item))));
  // An entry of a set is no part of its own: it stands for the set.
  const partOf = (item) => (kind === "set" ? marks.part : narrow(marks.part, `[${marks.part?.nameKey(item[0])}]`, (map) => valueOfKey(map, item[0])));
  // A key of a mapping that gets another value is changed, not removed and added.
  const identify = (item) => JSON.stringify(kind === "map" ? item[0] : item);
  const [kept, old] = [new Set(items.map(identify)), new Map(itemsOf(marks.before).map((item) => [identify(item), item]))];
  // Blank entries share one chip, unless they are new or differ from the other run.
  const blank = items.filter((item) => kind === "set" && notation.blank(item) && [before, other].every((some) => some.has(JSON.stringify(item))));
  const found = items.map((item, i) => {
    if (blank.includes(item)) return item === blank.at(-1) && html("li", {}, button(`nothing of ${blank.map(notation.blank).join(", ")}`, marks.part));
    const [shown, part, json] = [text(item), partOf(item), JSON.stringify(item)];
    const change = !before.has(json) && (old.has(identify(item)) ? `was ${text(old.get(identify(item)))}` : "added");
    const kinds = classes(change && "new", !other.has(json) && "differs", within(marks, i).lit.length && "blocks", marks.fault?.(item, part?.name));
    return html("li", { class: kinds, title: change, "aria-label": change && `${change}: ${shown}` }, button(shown, part));
  });
  const gone = [...old].filter(([key]) => !kept.has(key)).map(([, item]) => goneEntry(item, text(item), marks));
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
function fieldsOf(value) {
  return Object.entries(value).slice(hasClass(value) ? 1 : 0);
}

function isMessage(value) {
  return kindOf(value) === "record" && fieldsOf(value).map(([name]) => name).join() === "sender,number,dests";
}

function idOf({ sender, number }) {
  return `${sender}.${number}`;
}

function isPacket(value) {
  return kindOf(value) === "record" && fieldsOf(value).map(([name]) => name).join() === "sender,to,message,control" && isMessage(value.message);
}

function isBuffer(value) {
  return Array.isArray(value) && value.length > 0 && value.every((item) => messageOfEntry(item));
}

// The message of a buffer's entry: a message, a packet, or a struct or tuple with one of these and other fields.
function messageOfEntry(item) {
  const read = (value) => (isPacket(value) ? value.message : isMessage(value) && value);
  const fields = isRecord(item) ? fieldsOf(unwrap(item)).map(([, field]) => field) : Array.isArray(item) ? item : [];
  const messages = fields.map(read).filter(Boolean);
  return read(item) || (fields.length > 1 && messages.length === 1 && messages[0]);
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
