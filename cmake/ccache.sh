#!/bin/sh
# Runs the compiler through ccache, so that worktrees and clones share their compiled files.
#   cmake/ccache.sh CCACHE SOURCE_DIR COMPILER ARGUMENT...
set -e
ccache=$1
export CCACHE_BASEDIR="$2" CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1
shift 2
case " $* " in
  *" c++-header "*) ;;
  *) exec "$ccache" "$@" ;;
esac

# A precompiled header contains absolute paths, so another clone cannot use it and it is not cached. For the sources
# that use the header, ccache hashes HEADER.sum in its place. That checksum covers the files that the header includes.
"$@"
while [ $# -gt 0 ]; do
  case $1 in
    -o) header=$2 ;;
    -MF) dependencies=$2 ;;
  esac
  shift
done
sums=$(sed -e '1s/^[^:]*://' -e 's/\\$//' -e "s/['\"]/\\\\&/g" "$dependencies" | xargs md5sum)
printf '%s\n' "$sums" | cut -d' ' -f1 >"$header.sum"
