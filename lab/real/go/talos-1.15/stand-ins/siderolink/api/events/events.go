package events

import (
	"context"
	"errors"
)

type EventRequest struct {
	Id, ActorId string
	Data        any
}

type EventSinkServiceClient interface {
	Publish(context.Context, *EventRequest) (any, error)
}

type client struct{}

func (client) Publish(context.Context, *EventRequest) (any, error) { return nil, errors.ErrUnsupported }

func NewEventSinkServiceClient(any) EventSinkServiceClient { return client{} }
