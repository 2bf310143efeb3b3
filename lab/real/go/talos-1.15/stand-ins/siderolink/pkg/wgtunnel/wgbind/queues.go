package wgbind

func NewQueuePair(int, int) any { return nil }
