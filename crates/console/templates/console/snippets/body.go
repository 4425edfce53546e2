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
)

func isGenuine(header http.Header, body []byte) bool {
	// The key is the whole secret, including whsec_.
	mac := hmac.New(sha256.New, []byte(os.Getenv("WEBHOOK_SECRET")))
	mac.Write(body)
	expected := base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return hmac.Equal([]byte(expected), []byte(header.Get("X-Webhook-Signature")))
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
		log.Println(string(body)) // Store the event here. Ignore event ids that you already have.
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
