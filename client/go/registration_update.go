package holdfast

import "context"

// An InstanceChange replaces one property in Registration.Update.
type InstanceChange struct{ fields object }

// SetWeight changes the relative share of traffic. An instance with weight 0 receives traffic only if all
// instances have weight 0.
func SetWeight(weight int) InstanceChange { return InstanceChange{object{"weight": weight}} }

// SetTags replaces all tags.
func SetTags(tags ...string) InstanceChange {
	return InstanceChange{object{"tags": append([]string{}, tags...)}}
}

// SetMetadata replaces all metadata.
func SetMetadata(metadata map[string]string) InstanceChange {
	return InstanceChange{object{"metadata": wireMetadata(metadata)}}
}

// SetZone changes the zone.
func SetZone(zone string) InstanceChange { return InstanceChange{object{"zone": zone}} }

// SetVersion changes the version.
func SetVersion(version string) InstanceChange { return InstanceChange{object{"version": version}} }

// Update changes properties of the instance, and keeps the other properties and the health. After
// ErrUnavailable or ErrUnknown, the client keeps sending the changes in the background. If the cluster rejects
// the changes, the instance keeps its old properties.
func (r *Registration) Update(ctx context.Context, changes ...InstanceChange) error {
	var fields object
	for _, change := range changes {
		fields = merged(fields, change.fields)
	}
	return r.change(ctx, "registry/register", func(ctx context.Context) error {
		r.mu.Lock()
		h := r.latest
		r.mu.Unlock()
		err := r.registerWith(ctx, h, fields)
		if hasCode(err, ErrLeaseNotFound) {
			r.logLoss(causeEnded)
			err = r.registerWith(ctx, h, fields)
		}
		return err
	}, func(err error) {
		if err != nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.pending = merged(r.pending, fields)
		}
	})
}

// registerWith registers the instance with the pending changes and the given changes. The given changes are
// forgotten if the request fails.
func (r *Registration) registerWith(ctx context.Context, h *healthReport, changes object) error {
	r.mu.Lock()
	pending := r.pending
	r.pending = nil
	r.mu.Unlock()
	// No member validated the pending changes. An unvalidated note is the other suspect, and is dropped first.
	isSuspect := len(pending) > 0 && r.repairing && (h.note == "" || r.accepted == h)
	instance := merged(r.instance, pending, changes)
	switch err := r.sendRegistration(ctx, h, instance); {
	case err == nil:
		r.instance = instance
		return nil
	case isSuspect && hasCode(err, ErrInvalidArgument, ErrLimitExceeded):
		r.client.log.Printf("holdfast: instance %q of service %q keeps its old properties: %v", r.id, r.service, err)
		return r.sendRegistration(ctx, h, r.instance)
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		r.pending = merged(pending, r.pending)
		return err
	}
}

// merged returns a new object. The fields of later objects replace those of earlier objects.
func merged(objects ...object) object {
	result := object{}
	for _, o := range objects {
		for name, value := range o {
			result[name] = value
		}
	}
	return result
}
