"""Run common Spark SQL queries in DuckDB, because Spark takes many seconds to start.

SQLGlot parses the query. Its own translation preserves neither Spark's types nor its column names, so `selects` and
`expressions` generate DuckDB SQL themselves. They accept only constructs known to mean the same in both dialects, and
resolve every name. All other queries, and those that fail in DuckDB, go to Spark. Start reading at `runner`.
"""
