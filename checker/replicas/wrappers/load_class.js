// Serve the class that the arguments FILE and NAME select; without NAME, the only replica class that FILE exports.
(async () => {
  const [file, name] = process.argv.slice(1);
  console.log = console.error;
  const module = await import((await import("url")).pathToFileURL(file));
  const exported = { ...module.default, ...module };
  const classes = new Set(name ? [exported[name] ?? module.default] : Object.values(exported));
  const found = [...classes].filter((one) => one?.prototype?.view);
  if (found.length !== 1) throw new Error(`${file} must export one class with a method view; or name it as FILE:Class`);
  await serve(found[0]);
})();
