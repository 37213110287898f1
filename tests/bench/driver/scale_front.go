package main

// The server that the programs under test connect to. It passes requests to a real API server, except those for large
// kinds if there is a generated store. With either, it reports successful writes and can expire watches.

import (
	"bufio"
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"
)

type apiRequest struct {
	client, method, target, contentType, accept string
	resource, namespace, name, subresource      string
	query                                       url.Values
	body                                        []byte
}

func newAPIRequest(method, target, contentType string, body []byte) apiRequest {
	path, query, _ := strings.Cut(target, "?")
	q := apiRequest{method: method, target: target, contentType: contentType, body: body}
	q.query, _ = url.ParseQuery(query)
	parts := strings.Split(path, "/")
	prefix := 4 // "", apis, group, version
	if strings.HasPrefix(path, "/api/") {
		prefix = 3
	}
	parts = parts[min(prefix, len(parts)):]
	if len(parts) > 2 && parts[0] == "namespaces" && parts[2] != "status" {
		q.namespace, parts = parts[1], parts[2:]
	}
	parts = append(parts, "", "", "")
	q.resource, q.name, q.subresource = parts[0], parts[1], parts[2]
	if kind, known := scaleKinds[q.resource]; known && !strings.Contains(path, "/"+kind.apiVersion+"/") {
		q.resource += " of another group" // Calico has networkpolicies too
	}
	return q
}

func (q apiRequest) isInitialWatch() bool { return q.query.Has("sendInitialEvents") }

// front is safe for concurrent use.
type front struct {
	*httptest.Server
	real    *API
	etcd    *etcdLoader
	store   *generatedStore                   // nil: the real server has everything
	written func(q apiRequest, answer []byte) // called after each successful write of a client
	fail    func(error)
	copied  sync.Map // by object, a function that copies it to the real server once

	mutex      sync.Mutex
	outage     context.Context // ends when the large watches are interrupted
	interrupt  context.CancelFunc
	resumed    chan struct{}
	listed     map[string]bool // by client/resource: whether it has all objects, and has not been interrupted since
	bytes      map[string]int  // by resource: the average size in the last initial list
	auditBegan time.Time
}

func newFront(real *API, etcd *etcdLoader, store *generatedStore, written func(apiRequest, []byte), fail func(error)) *front {
	f := &front{real: real, etcd: etcd, store: store, written: written, fail: fail, listed: map[string]bool{}, bytes: map[string]int{}}
	f.outage, f.interrupt = context.WithCancel(context.Background())
	f.Server = httptest.NewUnstartedServer(f)
	f.Config.ErrorLog = log.New(io.Discard, "", 0) // handshakes of a program that is stopping
	f.StartTLS()
	return f
}

// writeKubeconfig uses the client's name as its token. All clients are passed on as the cluster's admin.
func (f *front) writeKubeconfig(file, client string) error {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.Certificate().Raw})
	return os.WriteFile(file, mustJSON(object{"apiVersion": "v1", "kind": "Config", "current-context": "bench",
		"clusters": []object{{"name": "bench", "cluster": object{"server": f.URL, "certificate-authority-data": ca}}},
		"users":    []object{{"name": "bench", "user": object{"token": client}}},
		"contexts": []object{{"name": "bench", "context": object{"cluster": "bench", "user": "bench"}}}}), 0o600)
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	q := newAPIRequest(r.Method, r.RequestURI, r.Header.Get("Content-Type"), body)
	q.client, q.accept = strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), r.Header.Get("Accept")
	w.Header().Set("Content-Type", "application/json")
	if q.query.Has("watch") {
		f.watch(r.Context(), q, w)
		return
	}
	// An audit first asks for its reports.
	if q.resource == "reports" && q.method == "GET" {
		f.mutex.Lock()
		f.auditBegan = time.Now()
		f.mutex.Unlock()
	}
	code, answer := f.answer(r.Context(), q, w.Header())
	if code < 300 && q.method != "GET" && !q.query.Has("dryRun") {
		f.written(q, answer)
	}
	// The operator lists pods in pages, and then watches from that version.
	if code < 300 && q.method == "GET" && q.resource == "pods" && q.namespace == "" && stringAt(answer, "metadata", "continue") == "" {
		f.mutex.Lock()
		f.listed[q.client+"/pods"] = true
		f.mutex.Unlock()
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(answer)))
	w.WriteHeader(code)
	_, _ = w.Write(answer)
}

func (f *front) answer(ctx context.Context, q apiRequest, header http.Header) (int, []byte) {
	switch {
	case f.store == nil:
	case q.query.Has("dryRun"): // the self-test: only the real server has admission policies
		err := f.copyToReal(ctx, "namespaces", q.namespace)
		if q.resource == "namespaces" || q.resource == "nodes" {
			err = f.copyToReal(ctx, q.resource, q.name)
		}
		if err != nil {
			return failure(http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
		}
	case q.resource == "events":
		return http.StatusCreated, q.body
	case isLarge(q.resource):
		code, answer := f.store.answer(q)
		if code == http.StatusNotImplemented {
			f.fail(errors.New(stringAt(answer, "message")))
		}
		return code, answer
	}
	response, err := f.forward(ctx, q)
	var answer []byte
	if err == nil {
		defer response.Body.Close()
		answer, err = io.ReadAll(response.Body)
	}
	if err != nil {
		return failure(http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
	}
	for _, name := range []string{"Content-Type", "Warning", "Retry-After"} {
		header[name] = response.Header[name]
	}
	return response.StatusCode, bytes.TrimSpace(answer)
}

// do is a request of the benchmark itself.
func (f *front) do(ctx context.Context, method, target, contentType string, body []byte) ([]byte, error) {
	code, answer := f.answer(ctx, newAPIRequest(method, target, contentType, body), http.Header{})
	if code >= 300 {
		return nil, fmt.Errorf("%s %s: %d: %.500s", method, target, code, answer)
	}
	return answer, nil
}

// load stores and removes objects without admission, as if they were restored from a backup.
func (f *front) load(ctx context.Context, put, remove []storedObject) error {
	if f.store != nil {
		return f.store.load(ctx, put, remove)
	}
	return f.etcd.load(ctx, put, remove)
}

// copyToReal gives the real server a generated namespace or node, as it is at the first call.
func (f *front) copyToReal(ctx context.Context, resource, name string) error {
	if name == "" || f.store == nil {
		return nil
	}
	once, _ := f.copied.LoadOrStore(resource+"/"+name, sync.OnceValue(func() error {
		ctx := context.WithoutCancel(ctx)
		text, err := f.do(ctx, "GET", "/api/v1/"+resource+"/"+name, "", nil)
		if err != nil {
			return err
		}
		text = mergePatch(text, []byte(`{"metadata":{"resourceVersion":null}}`))
		copies := []storedObject{{resource, "", name, text}}
		if resource == "namespaces" {
			copies = append(copies, defaultAccount(name))
		}
		return f.etcd.load(ctx, copies, nil)
	}))
	return once.(func() error)()
}

func (f *front) forward(ctx context.Context, q apiRequest) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, q.method, f.real.base+q.target, bytes.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", q.contentType)
	request.Header.Set("Accept", q.accept)
	return f.real.client.Do(request)
}

func (f *front) watch(ctx context.Context, q apiRequest, w http.ResponseWriter) {
	key := q.client + "/" + q.resource
	out := &watchWriter{buffer: bufio.NewWriterSize(w, 64<<10), response: w, initial: q.isInitialWatch(), listed: func(objects, size int) {
		f.mutex.Lock()
		defer f.mutex.Unlock()
		if isLarge(q.resource) {
			f.listed[key], f.bytes[q.resource] = true, size/max(objects, 1)
		}
	}}
	defer out.flush()
	if !isLarge(q.resource) {
		f.forwardWatch(ctx, q, out)
		return
	}
	f.mutex.Lock()
	outage, expired := f.outage, !f.listed[key] && !q.isInitialWatch()
	f.mutex.Unlock()
	if !expired {
		until, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(outage, cancel)()
		if f.store != nil {
			f.store.watch(until, q, out)
		} else {
			f.forwardWatch(until, q, out)
		}
	}
	if expired || outage.Err() != nil {
		f.mutex.Lock()
		resumed := f.resumed
		f.mutex.Unlock()
		select {
		case <-resumed:
			out.expire()
		case <-ctx.Done():
		}
	}
}

func (f *front) forwardWatch(ctx context.Context, q apiRequest, out *watchWriter) {
	response, err := f.forward(ctx, q)
	if err != nil {
		out.response.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	defer response.Body.Close()
	out.response.WriteHeader(response.StatusCode)
	if response.StatusCode != http.StatusOK {
		_, _ = io.Copy(out.buffer, response.Body)
		return
	}
	for lines := bufio.NewReaderSize(response.Body, 256<<10); ; {
		if waiting, _ := lines.Peek(lines.Buffered()); bytes.IndexByte(waiting, '\n') < 0 {
			out.flush()
		}
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}
		out.event(stringAt(line, "type"), valueAt(line, "object"))
	}
}

// expireWatches holds back all events of large kinds while `meanwhile` runs, then ends those watches with 410 Gone.
func (f *front) expireWatches(meanwhile func() error) error {
	resumed := make(chan struct{})
	defer close(resumed)
	f.mutex.Lock()
	f.resumed = resumed
	f.interrupt()
	f.outage, f.interrupt = context.WithCancel(context.Background())
	for key := range f.listed {
		f.listed[key] = false
	}
	f.mutex.Unlock()
	return meanwhile()
}

// hasListed says whether the client has received every large kind in full since the watches expired.
func (f *front) hasListed(client string) bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for key, listed := range f.listed {
		if !listed && strings.HasPrefix(key, client+"/") {
			return false
		}
	}
	return true
}

func (f *front) lastAuditBegan() time.Time {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return f.auditBegan
}
