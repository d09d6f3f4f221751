// The page of an audit: the run of the chosen violation stands below the report.

import { open } from "./app.js";

open(JSON.parse(document.getElementById("data").textContent));

const run = document.getElementById("run");
for (const link of document.querySelectorAll(".audit a")) {
  link.addEventListener("click", () => setTimeout(() => {
    run.focus();
    run.scrollIntoView();
  }));
}
