"""precede runs two jobs in a Spark session of yours, and leaves it running, without views of its own."""

from pyspark.sql import SparkSession

from precede import explore, query

private = {"spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false"}
spark = SparkSession.builder.master("local[1]").config(map=private).getOrCreate()
explore("rst", sends=1, out="rst31", spark=spark)
print(query("rst31", "SELECT count(*) FROM states", spark=spark).rows)
print(spark.range(3).count(), spark.catalog.listTables())
