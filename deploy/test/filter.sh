# Moves small and large data through the installed unit's system call filter, and again where optional calls are refused.
# Usage: filter.sh ROOT
. "${0%/*}/lib.sh"

optional=mincore,fallocate,fadvise64,sendfile,splice,copy_file_range,prctl,setrlimit,prlimit64,faccessat2
sizes=(100 600000 2000000 5000000)
for size in "${sizes[@]}"; do head -c "$size" /dev/urandom >"$scratch/$size"; done
declare -A contents # the file that each URL serves

get() { if [[ $1 == *:8333/* ]]; then s3 "$key" "$@"; else http "$@"; fi; }

# Nothing is repeated: a transfer that fails once is a fault.
read_all() {
	for url in "${!contents[@]}"; do
		get "$url" | cmp - "${contents[$url]}" || fail "GET $url"
		get "$url" -r 50- | cmp - "${contents[$url]}" 0 50 || fail "GET a range of $url"
	done
}

write_all() {
	for size in "${sizes[@]}"; do
		local file=$scratch/$size
		contents[$(http -F "file=@$file" "$master/submit" | jq -r .fileUrl)]=$file
		http -o /dev/null -T "$file" "$filer/kept/$size"
		s3 "$key" -T "$file" "127.0.0.1:8333/photos/$size"
		s3 "$key" -o /dev/null -X PUT -H "x-amz-copy-source: photos/$size" "127.0.0.1:8333/photos/$size-copy"
		for url in "$filer/kept/$size" "127.0.0.1:8333/photos/$size"{,-copy}; do contents[$url]=$file; done
	done
}

launch() {
	start_unit server
	await health server weed health
}

sed -i 's/^WEED_FLAGS="/&-volume.scrubMBps=1000 /' "$root/etc/weed/server.conf" # at the default rate the scrub takes most of the time
for refuse in "" "EPERM:$optional" "ENOSYS:$optional"; do
	echo "refused: ${refuse:-nothing}"
	rm -rf "${root:?}"/var/lib/weed/{*,.weed.*}
	environment=("REFUSE=$refuse") contents=()
	launch
	await first_key "$root/var/lib/weed"
	key=$said
	try_s3 "$key" 127.0.0.1
	write_all
	read_all
	http -o /dev/null -X DELETE "$(http -F "file=@$scratch/2000000" "$master/submit" | jq -r .fileUrl)"
	http -o /dev/null "$master/vol/vacuum?garbageThreshold=0.000000001"
	run weed shell -c 'volume.check -scrub' >/dev/null
	crash server # so that the next start reads the large blobs at the ends of the logs
	launch
	read_all
	stop server
done
