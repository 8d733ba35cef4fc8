#!/bin/sh
# Runs the compiler through ccache, so that worktrees and clones share their compiled files.
#   cmake/ccache.sh CCACHE SOURCE_DIR COMPILER ARGUMENT...
ccache=$1
export CCACHE_BASEDIR="$2" CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
shift 2

# A precompiled header records a checksum of each file, comments included, and `#pragma once` relies on it.
# ccache normally compares the preprocessor's output, so it would return a stale header after a change to a
# comment or a macro. The depend mode compares the files themselves.
case " $* " in
  *" c++-header "*) export CCACHE_DEPEND=1 CCACHE_NAMESPACE=precompiled ;;
esac
exec "$ccache" "$@"
