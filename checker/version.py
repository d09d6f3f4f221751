"""The version of precede, which every result, trace and folder names as its maker."""

VERSION = "0.5.0"
"""It rises with every change of what an answer means or says, so that an old answer can be told from a new one."""

TOOL = f"precede {VERSION}"
