/**
 * Keys, live settings, distributed locks, leader election and service discovery on a Holdfast cluster. Start
 * with {@link holdfast.HoldfastClient}.
 */
package holdfast;
