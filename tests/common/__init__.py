"""Code that tests share: models and inputs (`fixtures`), independent references (`oracles`), and tools (`support`)."""
