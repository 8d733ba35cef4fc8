# PyYAML is installed for Debian's Python.
set(Python3_EXECUTABLE /usr/bin/python3)

holdfast_process_tests(kubernetes chart values)
# The first run also installs Kubernetes.
set_tests_properties("kubernetes: chart" PROPERTIES TIMEOUT 1500 PROCESSORS 2 COST 700)
