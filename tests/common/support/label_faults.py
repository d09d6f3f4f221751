"""Finds the labels of a diagram that cannot be read, in a browser."""

FIND_LABEL_FAULTS = """
const picture = document.querySelector(".canvas svg"), slider = document.querySelector("input[type=range]");
const faults = new Set();
if (document.documentElement.scrollWidth > innerWidth) faults.add("the page is wider than its window");
const last = Number(slider.max), first = last > 500 ? last : 0;
for (let step = last; step >= first; step -= 1) {
  slider.value = step;
  slider.dispatchEvent(new Event("input"));
  document.getAnimations().forEach((animation) => animation.cancel());
  const frame = picture.getBoundingClientRect();
  const labels = [...picture.querySelectorAll(".name, .caption")].filter((label) => !label.closest(".later, .away"))
    .map((label) => [label, label.getBoundingClientRect()]).filter(([, box]) => box.width);
  labels.forEach(([label, a], i) => {
    const text = label.textContent, title = label.parentNode.querySelector("title")?.textContent ?? "";
    if (a.left < frame.left - 1 || a.right > frame.right + 1) faults.add(`${text} leaves the picture`);
    if (text.includes("…") && !text.split(/,?…/).every((part) => title.includes(part))) faults.add(`${text} is cut`);
    for (const [other, b] of labels.slice(0, i)) {
      const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const down = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
      // The box of a text has about 3 pixels of space above and below its letters.
      if (across > 1 && down > 3) faults.add(`${text} overlaps ${other.textContent}`);
    }
  });
}
return [...faults];
"""
"""A script that goes through all steps, and lists the labels that overlap, or are cut and have no title.

Its time grows with the cube of the steps, so of a very long run it takes only the last step.
"""
