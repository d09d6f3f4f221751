"""Present the result of an audit: as text, as JSON, as diagrams, and in the folder of --out."""
