"""`precede warm-cache`: compile all kernels ahead of their first use, by running `kernel_workloads`."""

import click


@click.command("warm-cache")
@click.option("--quiet", is_flag=True, help="Print nothing but errors.")
def warm_cache(quiet: bool) -> None:
    """Compile all kernels into the cache, so that no later job waits for the compiler.

    precede compiles its inner loops (kernels) when a job first needs them, and keeps the code on disk. Run this while
    you build an image for CI or for Spark workers. PRECEDE_CACHE_DIR names the folder, which may be read-only
    afterwards. The code runs on every processor of the same architecture.
    """
    from precede.checker.support.native.kernels import list_cached_kernels, require_cache_folder
    from ..kernel_workloads import run_workloads

    folder, before = require_cache_folder(), list_cached_kernels()
    run_workloads(after=require_cache_folder)  # stop as soon as LLVM fails or the disk is full
    if not quiet:
        click.echo(f"the cache in {folder} is complete; kernels compiled now: {len(list_cached_kernels() - before)}")
