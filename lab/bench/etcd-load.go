// Puts a load on etcd with etcd's own client: etcd-load HOST:PORT LOAD. LOAD is the JSON of a `Load`
// of src/peer.ts, and the output is that of a `Sample`. src/store-loads.ts does the same for Skein.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

type load struct {
	Kind, Prefix                                                 string
	Callers, WarmUpMs, DurationMs, Watchers, Writes, Keys, Batch int
}

type sample map[string]float64

var (
	value      = strings.Repeat("v", 200)
	background = context.Background()
)

func main() {
	var asked load
	check(json.Unmarshal([]byte(os.Args[2]), &asked))
	client, err := etcd.New(etcd.Config{Endpoints: os.Args[1:2]})
	check(err)
	run := map[string]func(*etcd.Client, load) sample{
		"puts": calls, "gets": calls, "transactions": calls, "watches": watches, "fill": fill,
	}
	check(json.NewEncoder(os.Stdout).Encode(run[asked.Kind](client, asked)))
}

// calls lets each caller start a new call as soon as its last one is answered.
func calls(client *etcd.Client, asked load) sample {
	start := time.Now()
	countFrom := start.Add(time.Duration(asked.WarmUpMs) * time.Millisecond)
	end := countFrom.Add(time.Duration(asked.DurationMs) * time.Millisecond)
	var number, failures atomic.Int64
	times := make([][]time.Duration, asked.Callers)
	inParallel(asked.Callers, func(caller int) {
		for began := time.Now(); began.Before(end); began = time.Now() {
			err := call(client, asked, int(number.Add(1)))
			if ended := time.Now(); err != nil {
				failures.Add(1)
			} else if ended.After(countFrom) && ended.Before(end) {
				times[caller] = append(times[caller], ended.Sub(began))
			}
		}
	})
	result, count := percentiles(times)
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	result["rate"] = float64(count * 1000 / asked.DurationMs)
	result["failures"] = float64(failures.Load())
	result["clientCpu"] = float64(100*(usage.Utime.Nano()+usage.Stime.Nano())) / float64(end.Sub(start))
	return result
}

func call(client *etcd.Client, asked load, number int) error {
	key := asked.Prefix + strconv.Itoa(number%asked.Keys)
	switch asked.Kind {
	case "puts":
		_, err := client.Put(background, key, value)
		return err
	case "gets":
		reply, err := client.Get(background, key)
		if err == nil && len(reply.Kvs) == 0 {
			return fmt.Errorf("a written key is missing")
		}
		return err
	}
	return putAll(client, asked, number*asked.Batch)
}

func putAll(client *etcd.Client, asked load, first int) error {
	puts := make([]etcd.Op, asked.Batch)
	for at := range puts {
		puts[at] = etcd.OpPut(asked.Prefix+strconv.Itoa((first+at)%asked.Keys), value)
	}
	_, err := client.Txn(background).Then(puts...).Commit()
	return err
}

func fill(client *etcd.Client, asked load) sample {
	start := time.Now()
	inParallel(asked.Callers, func(caller int) {
		for first := caller * asked.Batch; first < asked.Keys; first += asked.Callers * asked.Batch {
			check(putAll(client, asked, first))
		}
	})
	return sample{"loading": time.Since(start).Seconds()}
}

// watches writes the time of each write as its value, and waits until each watcher has them all.
func watches(client *etcd.Client, asked load) sample {
	limited, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	channels := make([]etcd.WatchChan, asked.Watchers)
	for at := range channels {
		channels[at] = client.Watch(limited, asked.Prefix, etcd.WithPrefix(), etcd.WithCreatedNotify())
		<-channels[at]
	}
	start := time.Now()
	go inParallel(asked.Callers, func(caller int) {
		for write := caller; write < asked.Writes; write += asked.Callers {
			sentAt := fmt.Sprintf("%-200d", time.Since(start))
			_, err := client.Put(background, asked.Prefix+strconv.Itoa(write%100), sentAt)
			check(err)
		}
	})
	times := make([][]time.Duration, asked.Watchers)
	inParallel(asked.Watchers, func(watcher int) {
		for len(times[watcher]) < asked.Writes {
			reply := <-channels[watcher]
			check(limited.Err())
			check(reply.Err())
			for _, event := range reply.Events {
				sentAt, err := strconv.Atoi(strings.TrimSpace(string(event.Kv.Value)))
				check(err)
				times[watcher] = append(times[watcher], time.Since(start)-time.Duration(sentAt))
			}
		}
	})
	seconds := time.Since(start).Seconds()
	result, count := percentiles(times)
	result["events"] = float64(count) / seconds
	return result
}

// percentiles returns the times in milliseconds, and their number.
func percentiles(lists [][]time.Duration) (sample, int) {
	all := slices.Concat(lists...)
	if len(all) == 0 {
		log.Fatal("no call has succeeded")
	}
	slices.Sort(all)
	at := func(percent int) float64 { return all[(len(all)-1)*percent/100].Seconds() * 1000 }
	return sample{"p50": at(50), "p99": at(99), "max": at(100)}, len(all)
}

func inParallel(count int, work func(int)) {
	var group sync.WaitGroup
	for at := 0; at < count; at++ {
		group.Add(1)
		go func(at int) { defer group.Done(); work(at) }(at)
	}
	group.Wait()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
