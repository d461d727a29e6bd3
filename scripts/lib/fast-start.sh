# shellcheck shell=bash
# Sourced by the scripts that bundle the sources and then start a fleet.

# Node would strip the types of the bundler's scripts, and compile them, at each run.
export NODE_COMPILE_CACHE="${NODE_COMPILE_CACHE-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/node_modules/.cache/node}"
# esbuild is written in Go. By default its garbage collector takes a third of a build's CPU time.
export GOGC="${GOGC-400}"
