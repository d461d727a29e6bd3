# shellcheck shell=bash
# Sourced to prefer the programs that apt has installed to those of conda, pyenv, Homebrew and the like, which come with
# headers and libraries of their own.
export PATH="/usr/sbin:/usr/bin:$PATH"
unset CC CXX LD AR CFLAGS CXXFLAGS CPPFLAGS LDFLAGS CPATH C_INCLUDE_PATH CPLUS_INCLUDE_PATH LIBRARY_PATH
unset PYTHON PYTHONHOME PYTHONPATH npm_config_python GOROOT GOFLAGS
