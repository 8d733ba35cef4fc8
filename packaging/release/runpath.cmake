# Replaces the RUNPATH of a program. An empty path removes it.
#   cmake -DPROGRAM=file -DRUNPATH=directory -P runpath.cmake
cmake_minimum_required(VERSION 4.4)
file(RPATH_SET FILE "${PROGRAM}" NEW_RPATH "${RUNPATH}")
