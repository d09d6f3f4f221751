// To the search, a dash before a word means "without this word", so a flag such as --sends would find nothing.
const query = document.querySelector(".md-search__input");
query.addEventListener("input", () => {
  query.value = query.value.replace(/(^|\s)--(?=\w)/g, "$1");
});
