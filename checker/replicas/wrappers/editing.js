// Helpers of the wrappers. An operation's second argument, `pick`, chooses: pick(3) is 0, 1 or 2, and pick(array) an item.

// Returns a position in a string, by default its middle. Like `pickRange`, it never splits a surrogate pair.
function pickPosition(string, pick) {
  const letters = [...string];
  return letters.slice(0, pick(letters.length + 1, letters.length >> 1)).join("").length;
}

// Returns [start, length] of a part of a string that is not empty, by default its first letter.
function pickRange(string, pick) {
  const letters = [...string], first = pick(letters.length), count = 1 + pick(letters.length - first);
  return [letters.slice(0, first).join("").length, letters.slice(first, first + count).join("").length];
}

// Returns [start, length] of a part of a list that is not empty.
function pickSlice(length, pick) {
  const start = pick(length);
  return [start, 1 + pick(length - start)];
}

// Returns a value that is no string. The numbers are at the limits of the usual encodings.
function pickScalar(pick) {
  return pick([0, null, false, true, -1, 0.1, 1.5, 64, -65, 2 ** 24 + 1, 2 ** 31, -(2 ** 31) - 1, 2 ** 32, 2 ** 52 + 1, -(2 ** 52)]);
}

// Returns many items, which a library may store in another way than a few.
function pickMany(pick) {
  return Array.from({ length: pick([20, 20, 20, 40, 70, 270]) }, (_, index) => index);
}

// Returns a part of a string that is not empty, with a mark for it. The value null removes the mark.
function pickMark(string, value, pick) {
  const [start, length] = pickRange(string, pick), name = pick(["bold", "link", "note"]);
  return { start, length, name, value: value === null ? null : pick([true, value]) };
}

// Returns a Quill delta with up to four edits of a string.
function pickDelta(string, value, pick) {
  const rest = [...string], delta = [];
  for (let left = 1 + pick(4, 1); left > 0; left--) {
    const kind = rest.length ? pick(["retain", "insert", "retain", "delete"]) : "insert";
    const size = kind === "insert" ? value + left : rest.splice(0, 1 + pick(rest.length)).join("").length;
    const attributes = kind !== "delete" && pick([{ bold: true }, null, { bold: true, link: "x" }, { bold: null }, { link: value + left }, { bold: true, link: null }]);
    delta.push(attributes ? { [kind]: size, attributes } : { [kind]: size });
  }
  return delta;
}

// Calls edit(position, part) for each part of a delta.
function walkDelta(delta, edit) {
  let position = 0;
  for (const part of delta) {
    edit(position, part);
    position += part.retain ?? part.insert?.length ?? 0;
  }
}

// Applies a delta to an array: of items, or of the letters that `listLetters` gives.
function patchArray(array, delta) {
  walkDelta(delta, (at, part) => {
    const { insert = [], retain = 0, attributes } = part;
    array.splice(at, part.delete ?? 0, ...(typeof insert === "string" ? listLetters([part]) : insert));
    if (attributes) for (const letter of array.slice(at, at + retain)) letter.attributes = { ...letter.attributes, ...attributes };
  });
  return array;
}

// Returns the delta of a text with one part for each UTF-16 code unit.
function listLetters(delta) {
  return delta.flatMap((part) => part.insert.split("").map((insert) => ({ ...part, insert })));
}

// Returns the fields of a view for the delta of a text.
function showText(delta) {
  return { text: delta.map((part) => part.insert).join(""), ...usedFields({ marks: listRuns(delta) }) };
}

// Returns the letters of the text in a view.
function readLetters({ text, marks = [{ text }] }) {
  return listLetters(marks.map((run) => ({ insert: run.text, attributes: run.marks && Object.fromEntries(run.marks.split(" ").map((mark) => mark.split(","))) })));
}

// Calls edit(position, number to delete, items to insert) up to four times, for a sequence of this length.
function spliceSeveral(length, value, pick, edit) {
  for (let left = 1 + pick(4, 1), end; left > 0; left--) {
    // Half of the edits go on where the last one ended, as in typing. Libraries merge those.
    const choice = pick(8), kind = choice % 4, position = choice >= 4 && end !== undefined ? end : pick(length + 1);
    const count = Math.min([0, 0, 1, 2][kind], length - position);
    const items = count ? [] : [value, "-", "\n"].slice(0, kind === 1 ? 3 : 1).map((item) => item + left);
    edit(position, count, items);
    [length, end] = [length + items.length - count, position + items.length];
  }
}

// The same for a string, with edit(position, number to delete, string to insert). It never splits a surrogate pair.
function spliceText(string, value, pick, edit) {
  const parts = [...string];
  spliceSeveral(parts.length, value, pick, (index, count, items) => {
    edit(parts.slice(0, index).join("").length, parts.splice(index, count, ...items).join("").length, items.join(""));
  });
  return parts.join("");
}

// Calls set(key, value) or remove(key) up to four times.
function setSeveral(value, pick, set, remove) {
  for (let left = 1 + pick(4, 1); left > 0; left--) {
    const choice = pick(4);
    (choice < 2 ? set : remove)(choice % 2 ? "y" : "x", value + left);
  }
}

// Returns the local effects of a wrapper's operations: the same edits on a plain object, string or array.
function listPlainEdits(operations) {
  const onMap = (edit) => (view, value, pick) => { edit(view.map, value, pick); return view; };
  const onText = (listDeltas) => ({ text, marks, ...rest }, value, pick, after) => {
    const old = new Set(readLetters({ text, marks })), real = after.marks ? readLetters(after) : [];
    const letters = listDeltas(text, value, pick).reduce(patchArray, [...old]);
    // Each library has its own rules for the marks that a new letter inherits, so those are taken as they have come.
    for (const [index, letter] of letters.entries()) if (!old.has(letter) && real[index]) letter.attributes = { ...real[index].attributes, ...letter.attributes };
    return { ...rest, ...showText(letters) };
  };
  const onList = (name, edit) => ({ [name]: list = [], ...rest }, value, pick) => { edit(list, value, pick); return { ...rest, ...usedFields({ [name]: list }) }; };
  const splice = (retain, count, insert = "") => [{ retain }, { delete: count }, { insert }];
  const format = ({ start, length, name, value }) => [{ retain: start }, { retain: length, attributes: { [name]: value } }];
  const edits = {
    set: onMap((map, value) => { map[value] = value; }),
    overwrite: onMap((map, value) => { map.x = value; }),
    remove: onMap((map, _, pick) => delete map[pick(Object.keys(map).sort().reverse())]),
    map_edits: onMap((map, value, pick) => setSeveral(value, pick, (key, item) => { map[key] = item; }, (key) => delete map[key])),
    scalar: onMap((map, _, pick) => { map.x = pickScalar(pick); }),
    clear: (view) => ({ ...view, map: {} }),
    insert: onText((text, value, pick) => [splice(pickPosition(text, pick), 0, value)]),
    append: onText((text, value) => [splice(text.length, 0, value)]),
    delete: onText((text, _, pick) => [splice(...pickRange(text, pick))]),
    replace: onText((text, value, pick) => [splice(...pickRange(text, pick), value)]),
    embed: onText((text, _, pick) => [splice(pickPosition(text, pick), 0, "\ufffc")]),
    text_edits: onText((text, value, pick) => {
      const deltas = [];
      spliceText(text, value, pick, (...edit) => deltas.push(splice(...edit)));
      return deltas;
    }),
    rewrite: onText((text, value, pick) => [splice(0, text.length, spliceText(text, value, pick, () => {}))]),
    mark: onText((text, value, pick) => [format(pickMark(text, value, pick))]),
    unmark: onText((text, _, pick) => [format(pickMark(text, null, pick))]),
    rich_edits: onText((text, value, pick) => [pickDelta(text, value, pick)]),
    movable_move: onList("movable", (list, _, pick) => {
      const from = pick(list.length), to = pick(list.length, list.length - 1);
      list.splice(to, 0, ...list.splice(from, 1));
    }),
  };
  for (const name of ["list", "movable"]) {
    edits[`${name}_insert`] = onList(name, (list, value, pick) => list.splice(pick(list.length + 1), 0, value));
    edits[`${name}_delete`] = onList(name, (list, _, pick) => list.splice(pick(list.length), 1));
    edits[`${name}_push`] = onList(name, (list, _, pick) => list.push(pickScalar(pick)));
    edits[`${name}_fill`] = onList(name, (list, _, pick) => list.splice(pick(list.length + 1), 0, ...pickMany(pick)));
    edits[`${name}_cut`] = onList(name, (list, _, pick) => list.splice(...pickSlice(list.length, pick)));
    edits[`${name}_set`] = onList(name, (list, value, pick) => list.splice(pick(list.length), 1, value));
    edits[`${name}_edits`] = onList(name, (list, value, pick) => spliceSeveral(list.length, value, pick, (at, count, items) => list.splice(at, count, ...items)));
  }
  return Object.fromEntries(Object.entries(edits).filter(([name]) => operations.includes(name)));
}

// Returns the formatted runs of a Quill delta, joined where that does not change its meaning; [] for plain text.
function listRuns(delta) {
  const runs = [];
  for (const { insert, attributes } of delta) {
    const marks = attributes ? Object.entries(attributes).filter(([, value]) => value != null).sort().join(" ") : "";
    if (runs.at(-1)?.marks === marks) runs.at(-1).text += insert;
    else if (insert) runs.push({ text: insert, marks });
  }
  return runs.some((run) => run.marks) ? runs : [];
}

// Returns the fields that are not empty, so that a view shows only the data that a run has used.
function usedFields(fields) {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value?.length ?? value));
}

// Returns data as JSON with sorted keys.
function writeSorted(data) {
  return JSON.stringify(data, (_, value) => {
    if (typeof value === "bigint") return Number(value); // a library may return a large integer so
    if (typeof value === "number" && !Number.isFinite(value)) return String(value);
    return value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  });
}

// Throws with this complaint unless each field of `actual` is that of `expected`.
function requireSame(complaint, expected, actual) {
  for (const field of Object.keys({ ...expected, ...actual })) {
    const [right, wrong] = [expected, actual].map((fields) => writeSorted({ [field]: fields[field] }));
    if (right === wrong) continue;
    const start = Math.max(1, right.split("").findIndex((letter, index) => letter !== wrong[index]) - 40);
    const shorten = (json) => (json.length <= 90 ? json : `{...${json.slice(start, start + 80).replace(/\p{Surrogate}/gu, "")}...}`);
    throw new Error(`${complaint}, in ${field}: ${shorten(wrong)} instead of ${shorten(right)}`);
  }
}
