// The editor: CodeMirror, with one document for each file.

import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { python } from "@codemirror/lang-python";
import { HighlightStyle, bracketMatching, indentOnInput, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { EditorState } from "@codemirror/state";
import { EditorView, highlightActiveLine, highlightActiveLineGutter, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { html, replace } from "../../checker/output/viewer/app/dom.js";

const COLOURS = HighlightStyle.define([
  { tag: tags.keyword, color: "var(--signal)" },
  { tag: tags.string, color: "var(--good)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--offender)" },
  { tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
  { tag: [tags.function(tags.definition(tags.variableName)), tags.definition(tags.className)], color: "var(--accent)", fontWeight: "600" },
]);

// The one replacement that turns a text into another. It leaves out their common start and end, so the cursor stays.
function findChange(before, after) {
  const shorter = Math.min(before.length, after.length);
  let [from, suffix] = [0, 0];
  while (from < shorter && before[from] === after[from]) from++;
  while (from + suffix < shorter && before.at(-1 - suffix) === after.at(-1 - suffix)) suffix++;
  return { from, to: before.length - suffix, insert: after.slice(from, after.length - suffix) };
}

export class Editor {
  #documents = new Map();
  #shown;

  constructor(parent, tabs, onChange) {
    this.tabs = tabs;
    this.view = new EditorView({ parent });
    this.extensions = [
      lineNumbers(), highlightActiveLine(), highlightActiveLineGutter(), highlightSpecialChars(), EditorView.lineWrapping,
      python(), syntaxHighlighting(COLOURS), bracketMatching(), indentOnInput(), indentUnit.of("    "), history(),
      // Mod-Enter is the page's key for Check, and must not also insert a line.
      keymap.of([{ key: "Mod-Enter", run: () => true }, ...defaultKeymap, ...historyKeymap, indentWithTab]),
      EditorView.contentAttributes.of({ "aria-label": "Source of the model", tabindex: "0" }),
      EditorView.updateListener.of((update) => {
        if (this.#shown) this.#documents.set(this.#shown, update.state);
        if (update.docChanged) onChange();
      }),
    ];
  }

  get files() {
    return Object.fromEntries([...this.#documents].map(([name, state]) => [name, state.doc.toString()]));
  }

  open(files) {
    this.#documents = new Map(Object.entries(files).map(([name, doc]) => [name, EditorState.create({ doc, extensions: this.extensions })]));
    const names = Object.keys(files);
    replace(this.tabs, names.map((name) => html("button", { onclick: () => this.show(name) }, name)));
    this.show(names[0]);
  }

  // Replace the texts of the open files, in a way that can be undone.
  overwrite(files) {
    for (const [name, state] of this.#documents) {
      this.#documents.set(name, state.update({ changes: findChange(state.doc.toString(), files[name]) }).state);
    }
    this.show(this.#shown);
  }

  show(name) {
    this.#shown = name;
    this.view.setState(this.#documents.get(name));
    for (const tab of this.tabs.children) tab.setAttribute("aria-pressed", tab.textContent === name);
  }

  goToLine(name, number) {
    this.show(name);
    const { doc } = this.view.state;
    const line = doc.line(Math.min(Math.max(number, 1), doc.lines));
    const anchor = line.from + line.text.search(/\S|$/);
    this.view.dispatch({ selection: { anchor }, scrollIntoView: true });
    this.view.focus();
  }
}
