// The search of the site. That of MkDocs does not work from disk, and takes "--sends" and "mine.py:Mine" for operators.
// site_hooks.py writes search/sections.js, which calls startSearch with the sections of all pages.

const MAX_RESULTS = 50;
const EXCERPT_LENGTH = 240;

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

// Return the sections that have all the words: first those with the words in their title, then by the density of matches.
function findSections(sections, words) {
  const score = ({ title, text }, word) => {
    const count = text.toLowerCase().split(word).length - 1;
    return 10 * title.toLowerCase().includes(word) + count / (count + 0.5 + text.length / 1000);
  };
  return sections
    .map((section) => ({ section, scores: words.map((word) => score(section, word)) }))
    .filter(({ scores }) => words.length > 0 && scores.every(Boolean))
    .map(({ section, scores }) => ({ ...section, score: scores.reduce((a, b) => a + b) }))
    .sort((a, b) => b.score - a.score);
}

function excerpt(text, words) {
  const word = words.find((one) => text.toLowerCase().includes(one)) ?? "";
  const at = text.toLowerCase().indexOf(word);
  const [start, end] = [at > 80 ? text.indexOf(" ", at - 80) + 1 : 0, at + word.length];
  const rest = text.slice(end, Math.max(end, start + EXCERPT_LENGTH));
  return [start ? "… " : "", text.slice(start, at), element("mark", {}, text.slice(at, end)), rest, end + rest.length < text.length ? " …" : ""];
}

function startSearch(sections) {
  const [input, results] = ["query", "results"].map((name) => document.getElementById(`mkdocs-search-${name}`));
  const show = () => {
    const words = input.value.toLowerCase().split(/\s+/).filter(Boolean);
    const found = findSections(sections, words);
    const status = found.length > MAX_RESULTS ? `The first ${MAX_RESULTS} of ${found.length} sections:` : found.length || !words.length ? "" : "No section has all of these words.";
    results.replaceChildren(status, ...found.slice(0, MAX_RESULTS).map(({ location, title, text }) =>
      element("article", {}, element("h3", {}, element("a", { href: location }, title)), element("p", {}, ...excerpt(text, words)))));
  };
  input.value = new URLSearchParams(location.search).get("q") ?? "";
  input.addEventListener("input", show);
  show();
}

if (document.getElementById("mkdocs-search-results")) document.body.append(element("script", { src: "search/sections.js" }));
