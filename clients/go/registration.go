package grapevine

import (
	"context"
	"fmt"
)

// Health is what an application says of itself.
type Health string

// An instance that is Critical is in no list.
const (
	Passing  Health = "passing"
	Warning  Health = "warning"
	Critical Health = "critical"
)

// Service describes an instance. Only the name is required.
type Service struct {
	Name     string            `json:"name"`
	Port     int               `json:"port"`
	ID       string            `json:"id"` // Unique on the host. Default: NAME-PORT.
	Address  string            `json:"address"`
	Tags     []string          `json:"tags,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
	Weight   int               `json:"weight,omitempty"`
	Status   Health            `json:"status,omitempty"`
	Checks   []Check           `json:"checks,omitempty"` // Empty in an Instance.
	// Needs makes it a problem if the service has fewer available instances.
	Needs int `json:"needs,omitempty"`
	// Policy says which instances readers use, such as "near" or "tag:primary,tag:standby".
	Policy string `json:"policy,omitempty"`
	// External says that it runs at Address. All hosts that register it are listed as one instance.
	External bool `json:"external,omitempty"` // False in an Instance.
}

// Registration is an instance that is listed until it is closed, or this process ends.
type Registration struct {
	part
	wanted struct {
		Service
		Output string `json:"output"`
	}
	isAskedToEnd, isRemoved bool
}

// Register lists an instance until ctx ends.
func (c *Client) Register(ctx context.Context, service Service) (*Registration, error) {
	r := &Registration{}
	r.wanted.Service = service
	if err := c.session.add(ctx, "registrations", &r.part, r); err != nil {
		return nil, err
	}
	return r, nil
}

// Report sets its health until the next report.
func (r *Registration) Report(status Health, output string) error {
	if status != Passing && status != Warning && status != Critical {
		return fmt.Errorf("'%s' is no health; report passing, warning or critical", status)
	}
	if err := r.Err(); err != nil {
		return err
	}
	r.update(func() { r.wanted.Status, r.wanted.Output, r.attachedTo = status, output, nil })
	ctx, cancel := context.WithTimeout(context.Background(), r.session.http.Timeout)
	defer cancel()
	return r.session.attach(ctx, &r.part)
}

// WaitForDrain returns nil when an operator asks the instance to end, or deregisters it.
func (r *Registration) WaitForDrain(ctx context.Context) error {
	return r.wait(ctx, func() bool { return r.isAskedToEnd })
}

func (r *Registration) body() any {
	if r.isRemoved {
		return nil
	}
	return r.wanted
}

func (r *Registration) take(item *wireItem, _ []byte) error {
	r.isRemoved = r.isRemoved || item.Type == "removed"
	r.isAskedToEnd = r.isAskedToEnd || r.isRemoved || item.Type == "drain"
	return nil
}
