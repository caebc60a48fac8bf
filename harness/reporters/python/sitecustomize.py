"""Installs the reporters, then makes way for the sitecustomize that this one hides.

Every Python that a command starts runs this file, so it must be valid in Python 2 too.
"""

import os
import sys

OLDEST = (3, 8)

if os.environ.get("SQUALL_CASES") and sys.version_info >= OLDEST:
    import _squall_cases

    sys.meta_path.insert(0, _squall_cases.Finder())

here = os.path.dirname(os.path.abspath(__file__))
sys.path[:] = [path for path in sys.path if os.path.abspath(path) != here]
# Python 2 empties a module when its last reference goes.
this = sys.modules.pop(__name__)
# If there is no other, `site` ignores the ImportError as it always does.
__import__(__name__)
