"""The published node is one file, and needs few libraries. test_image runs it with no others."""
import os
import re

from support import Case, node, require, run


class Node(Case):
    def test_the_publish_gives_one_file(self):
        self.assertEqual(os.listdir(node().parent), ["loom"])

    def test_it_is_linked_to_glibc_only(self):
        require("readelf")
        needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "--dynamic", node())))
        self.assertEqual(needed - {"ld-linux-x86-64.so.2"}, {"libc.so.6", "libm.so.6"})
