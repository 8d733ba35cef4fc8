/** Runs a real Holdfast server for the tests of your own code. */
package holdfast.testing;
