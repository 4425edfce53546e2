// WEBHOOK_SECRET=whsec_... go run receiver.go
package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

func isGenuine(header http.Header, body []byte) bool {
	id, timestamp := header.Get("webhook-id"), header.Get("webhook-timestamp")
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	// Refuse old requests: someone may have recorded them.
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > 5*time.Minute {
		return false
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(os.Getenv("WEBHOOK_SECRET"), "whsec_"))
	if err != nil {
		return false
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	expected := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	// While the secret is rotated, there is one signature for each secret.
	for _, signature := range strings.Fields(header.Get("webhook-signature")) {
		if hmac.Equal([]byte(expected), []byte(signature)) {
			return true
		}
	}
	return false
}

func main() {
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body) // Verify the raw bytes, not parsed JSON.
		if err != nil || !isGenuine(r.Header, body) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		var batch struct{ Events []struct{ ID, Type string } }
		if r.Header.Get("X-Webhook-Batch") != "" && json.Unmarshal(body, &batch) == nil {
			// Store each event. Ignore ids that you have; webhook-id only names the batch.
			for _, member := range batch.Events {
				log.Println(member.Type, member.ID)
			}
			return
		}
		log.Println(r.Header.Get("X-Webhook-Event"), r.Header.Get("webhook-id")) // Store the event here.
		var event struct{ Challenge string }
		if r.Header.Get("X-Webhook-Event") == "endpoint.verification" && json.Unmarshal(body, &event) == nil {
			io.WriteString(w, event.Challenge) // Confirms that this URL wants events.
		}
	})
	port := os.Getenv("PORT")
	if port == "" {
		port = "3000"
	}
	log.Fatal(http.ListenAndServe(":"+port, nil))
}
