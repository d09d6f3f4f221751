// Answers each input with the value of the expression in the next argument.
const crypto = require("crypto"), fs = require("fs"), os = require("os"), vm = require("vm");
const sql = (expression) => Object.values(new (require("node:sqlite").DatabaseSync)(":memory:").prepare(`SELECT ${expression}`).get());
const expressions = process.argv.slice(2);
require("readline").createInterface({ input: process.stdin }).on("line", () => {
  console.log(JSON.stringify(require("util").inspect(eval(expressions.shift()))));
});
