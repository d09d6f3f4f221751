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

// Calls edit(position, number to delete, items to insert) up to four times, for a sequence of this length.
function spliceSeveral(length, value, pick, edit) {
  for (let left = 1 + pick(4, 1); left > 0; left--) {
    const choice = pick(60), kind = choice % 4, position = (choice >> 2) % (length + 1); // one choice, since they are few
    const count = Math.min([0, 0, 1, 2][kind], length - position);
    const items = count ? [] : [value, "-", "+"].slice(0, kind === 1 ? 3 : 1).map((item) => item + left);
    edit(position, count, items);
    length += items.length - count;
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
  // Each library has its own rules for marks, so those are taken as they have come.
  const onText = (edit) => ({ text, marks, ...rest }, value, pick, after) => ({ ...rest, text: edit(text, value, pick), ...usedFields({ marks: after.marks }) });
  const onList = (name, edit) => ({ [name]: list = [], ...rest }, value, pick) => { edit(list, value, pick); return { ...rest, ...usedFields({ [name]: list }) }; };
  const splice = (text, start, count, value = "") => text.slice(0, start) + value + text.slice(start + count);
  const edits = {
    set: onMap((map, value) => { map[value] = value; }),
    overwrite: onMap((map, value) => { map.x = value; }),
    remove: onMap((map, _, pick) => delete map[pick(Object.keys(map).sort().reverse())]),
    map_edits: onMap((map, value, pick) => setSeveral(value, pick, (key, item) => { map[key] = item; }, (key) => delete map[key])),
    insert: onText((text, value, pick) => splice(text, pickPosition(text, pick), 0, value)),
    append: onText((text, value) => text + value),
    delete: onText((text, _, pick) => splice(text, ...pickRange(text, pick))),
    text_edits: onText((text, value, pick) => spliceText(text, value, pick, () => {})),
    mark: onText((text) => text),
    unmark: onText((text) => text),
    movable_move: onList("movable", (list, _, pick) => {
      const from = pick(list.length), to = pick(list.length, list.length - 1);
      list.splice(to, 0, ...list.splice(from, 1));
    }),
  };
  for (const name of ["list", "movable"]) {
    edits[`${name}_insert`] = onList(name, (list, value, pick) => list.splice(pick(list.length + 1), 0, value));
    edits[`${name}_delete`] = onList(name, (list, _, pick) => list.splice(pick(list.length), 1));
    edits[`${name}_set`] = onList(name, (list, value, pick) => list.splice(pick(list.length), 1, value));
    edits[`${name}_edits`] = onList(name, (list, value, pick) => spliceSeveral(list.length, value, pick, (at, count, items) => list.splice(at, count, ...items)));
  }
  return Object.fromEntries(Object.entries(edits).filter(([name]) => operations.includes(name)));
}

// Returns the formatted runs of a Quill delta, joined where that does not change its meaning; [] for plain text.
function listRuns(delta) {
  const runs = [];
  for (const { insert, attributes } of delta) {
    const marks = Object.entries(attributes ?? {}).filter(([, value]) => value != null).sort().join(" ");
    if (runs.at(-1)?.marks === marks) runs.at(-1).text += insert;
    else if (insert) runs.push({ text: insert, marks });
  }
  return runs.some((run) => run.marks) ? runs : [];
}

// Returns the fields that are not empty, so that a view shows only the data that a run has used.
function usedFields(fields) {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value?.length ?? value));
}

// Throws unless an old version of a document shows what the document showed at that time.
function requireSame(then, now) {
  const sorted = (_, value) => (value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value);
  [then, now] = [then, now].map((view) => JSON.stringify(view, sorted));
  if (then !== now) throw new Error(`an old version has changed: it showed ${then}, and now shows ${now}`);
}
