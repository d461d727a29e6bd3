# Compares what a machine runs with its folder, for the option --check of the installers. Each function prints one
# line for each difference that the installer would mend, and changes nothing.

# $1 is a file of the folder, and $2 its installed copy.
check_file() { cmp -s "$1" "$2" || echo "$2 is missing, or differs from the generated file"; }

check_units() {
  for each; do
    [ "$(systemctl is-enabled "$each" 2>/dev/null)" = enabled ] || echo "$each is not enabled"
    systemctl is-active --quiet "$each" || echo "$each is not running"
  done
}

# Whether a service that runs once a day has failed, also if it waits to try again.
has_failed() { systemctl is-failed --quiet "$1" || [ "$(systemctl show --value --property=SubState "$1")" = auto-restart ]; }

# The arguments are the units that run all the time. It needs install-release.sh.
check_release() {
  : "${measurement:=$(measurement_of "$link")}"
  if [ "$(measurement_of "$link")" != "$measurement" ]; then echo "$link does not lead to this release"
  elif ! is_intact "$link"; then echo "the release in $link is damaged"
  fi
  for each; do
    running=$(release_of_unit "$each")
    [ -z "$running" ] || [ "$running" = "$(linked_release)" ] || echo "$each runs $running"
  done
}

container_of() { docker compose ps -aq "$1" | head -n 1; }

# Whether the container $1 is from an earlier image of the same name.
has_old_image() {
  [ "$(docker inspect -f '{{.Image}}' "$1")" != "$(docker image inspect -f '{{.Id}}' "$(docker inspect -f '{{.Config.Image}}' "$1")")" ]
}

check_containers() {
  # On its own line, so that a failure ends the script, and does not pass for a project without services.
  services=$(docker compose config --services)
  for service in $services; do
    container=$(container_of "$service")
    if [ -z "$container" ] || [ "$(docker inspect -f '{{.State.Running}}' "$container")" != true ]; then echo "the container $service is not running"
    elif has_old_image "$container"; then echo "the container $service runs an earlier image"
    fi
  done
}
