// Mark the short flags in sentences, so that no line ends after their dashes.
for (const code of document.querySelectorAll(":not(pre) > code")) {
  code.classList.toggle("flag", /^--.{1,22}$/.test(code.textContent));
}
