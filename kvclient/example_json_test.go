package kvclient_test

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"fmt"
	"time"

	"raftkv/kvclient"
)

// Package encoding/json/v2 has no default form for a time.Duration, so it needs an option.
func ExampleGetResult_json() {
	result := kvclient.GetResult{KeyFound: true, Value: "v", Version: 7, TTL: time.Second}
	text, err := json.Marshal(result, jsonv1.FormatDurationAsNano(true), json.OmitZeroStructFields(true))
	fmt.Println(string(text), err)
	// Output: {"KeyFound":true,"Value":"v","Version":7,"TTL":1000000000} <nil>
}
