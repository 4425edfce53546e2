// Receives webhooks. Needs only Go's standard library.
//
//	WEBHOOK_SECRET=whsec_... PORT=3000 go run receiver.go
//
// Set WEBHOOK_SCHEME=body to check X-Webhook-Signature instead of webhook-signature.
// While you rotate the secret, list both secrets: WEBHOOK_SECRET=whsec_new...,whsec_previous...
// For several workspaces, name the owner of each secret: WEBHOOK_SECRET="acme whsec_...,globex whsec_..."
package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	tolerance    = 5 * time.Minute
	bodyBytesMax = 16 << 20
)

// webhook-signature also covers the id and the timestamp, which prevents replay attacks.
func verifyStandard(secret string, header http.Header, body []byte) bool {
	id, timestamp := header.Get("webhook-id"), header.Get("webhook-timestamp")
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > tolerance {
		return false
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil {
		return false
	}
	expected := sign(key, []byte(id+"."+timestamp+"."), body)
	// During a rotation, there is one signature for each secret.
	found := false
	for _, signature := range strings.Fields(header.Get("webhook-signature")) {
		found = hmac.Equal([]byte("v1,"+expected), []byte(signature)) || found
	}
	return found
}

// X-Webhook-Signature covers only the body. The key is the whole secret as a string, including whsec_.
func verifyBody(secret string, header http.Header, body []byte) bool {
	return hmac.Equal([]byte(sign([]byte(secret), body)), []byte(header.Get("X-Webhook-Signature")))
}

func sign(key []byte, parts ...[]byte) string {
	mac := hmac.New(sha256.New, key)
	for _, part := range parts {
		mac.Write(part)
	}
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// verifiedWorkspace returns the workspace of a request, and false if no secret has signed it. X-Webhook-Workspace is not
// signed, so a secret with an owner is valid only for that workspace.
func verifiedWorkspace(header http.Header, body []byte) (string, bool) {
	verify := verifyStandard
	if os.Getenv("WEBHOOK_SCHEME") == "body" {
		verify = verifyBody
	}
	claimed := header.Get("X-Webhook-Workspace")
	for _, entry := range strings.Split(os.Getenv("WEBHOOK_SECRET"), ",") {
		owner, secret, hasOwner := strings.Cut(entry, " ")
		if !hasOwner {
			owner, secret = claimed, entry
		}
		// Anyone can sign with an empty secret.
		if secret != "" && (claimed == "" || claimed == owner) && verify(secret, header, body) {
			return owner, true
		}
	}
	return "", false
}

type event struct {
	ID        string
	Payload   json.RawMessage
	workspace string
}

// eventsOf returns the events of a request, in order, and false if it is not a valid batch.
func eventsOf(header http.Header, body []byte) ([]event, bool) {
	if header.Get("X-Webhook-Batch") == "" {
		return []event{{ID: header.Get("webhook-id"), Payload: body}}, true
	}
	// An event can arrive again in a batch with another webhook-id, so recognise repeats by the id of each member.
	var batch struct{ Events []event }
	err := json.Unmarshal(body, &batch)
	return batch.Events, err == nil && batch.Events != nil
}

func main() {
	port := os.Getenv("PORT")
	if port == "" {
		port = "3000"
	}

	// The workspace and id of all events received so far. In production, use a unique key, and write it in the
	// transaction that stores the event.
	var seen sync.Map
	work := make(chan event, 1000)
	go func() {
		for event := range work {
			fmt.Println("handled", event.ID, len(event.Payload), event.workspace)
		}
	}()

	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		// Verify the raw bytes: they change if you parse the JSON and serialize it again.
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyBytesMax))
		if err != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		workspace, verified := verifiedWorkspace(r.Header, body)
		if !verified {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		// A new URL has to confirm that it wants events.
		if r.Header.Get("X-Webhook-Event") == "endpoint.verification" {
			var event struct{ Challenge string }
			if json.Unmarshal(body, &event) == nil {
				io.WriteString(w, event.Challenge)
			}
			return
		}
		events, ok := eventsOf(r.Header, body)
		if !ok {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		for _, event := range events {
			if _, known := seen.LoadOrStore([2]string{workspace, event.ID}, true); !known {
				event.workspace = workspace
				work <- event
			}
		}
		// Respond immediately, also to a duplicate.
		w.WriteHeader(http.StatusOK)
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+port, nil))
}
