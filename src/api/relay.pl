#!/usr/bin/perl
# Usage: relay.pl ADDRESS PORT
# Relays one TCP connection for `lab forward`, between a server and the client behind stdin and stdout.
# Before any data, prints `.` for each unanswered connection attempt and `+` on success. If it cannot connect, it
# prints the reason to stderr and fails.
#
# On stdin and stdout, data is framed as a 32-bit length followed by that many bytes. An empty frame closes its
# direction cleanly; any other EOF is a reset. socat(1) and `ssh -W` would turn a reset into a clean close, since
# pipes have only one kind of EOF. Must run on Perl 5.8.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my ($IPPROTO_TCP, $TCP_NODELAY, $SHUT_WR) = (6, 1, 1);
my ($HEADER_BYTES, $READ_BYTES) = (4, 65536);
my $RETRY_SECONDS = 30;

my ($address, $port) = @ARGV;
$| = 1;
$SIG{PIPE} = "IGNORE";

# A virtual IP is unassigned during failover, and its server starts a moment later. So once an attempt has gone
# unanswered, retry refused connections too.
sub connect_to_server {
  my $deadline = time + $RETRY_SECONDS;
  my $is_failing_over = 0;
  while (1) {
    my $socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Proto => "tcp", Timeout => 3);
    return $socket if $socket;
    $is_failing_over = 1 if !$!{ECONNREFUSED};
    die "$!\n" if !$is_failing_over || time >= $deadline;
    print "." or exit 1;
    # Sleep for 0.2 s.
    select undef, undef, undef, 0.2;
  }
}

my $server = connect_to_server();
print "+";

# Chooses whether closing the socket sends the server a reset (SO_LINGER in socket(7)).
sub set_reset_on_close {
  my ($is_enabled) = @_;
  setsockopt $server, SOL_SOCKET, SO_LINGER, pack "ii", $is_enabled, 0;
}

# Unless both directions end cleanly, the server gets a reset, however this program exits.
set_reset_on_close(1);
# The client has already decided how to batch its data.
setsockopt $server, $IPPROTO_TCP, $TCP_NODELAY, 1;
$server->blocking(0);
STDOUT->blocking(0);

# The frames that have been read from stdin, and the bytes that are waiting to be written in each direction.
my ($client_frames, $to_server, $to_client) = ("", "", "");
my ($has_client_closed, $has_server_closed, $has_server_reset) = (0, 0, 0);

sub read_from_client {
  sysread STDIN, $client_frames, $READ_BYTES, length $client_frames or exit 1;
}

# Moves the client's next frame to $to_server, if all of it has arrived.
sub take_client_frame {
  return if length $client_frames < $HEADER_BYTES;
  my $length = unpack "N", $client_frames;
  return if length $client_frames < $HEADER_BYTES + $length;
  $to_server = substr $client_frames, $HEADER_BYTES, $length;
  $client_frames = substr $client_frames, $HEADER_BYTES + $length;
  return if $length > 0;
  $has_client_closed = 1;
  shutdown $server, $SHUT_WR or $has_server_reset = 1;
}

# Data that the server sent before a reset is still delivered. The reset is passed on once there is nothing left.
sub read_from_server {
  my $count = sysread($server, my $bytes, $READ_BYTES);
  if (!defined $count) {
    return if $!{EAGAIN};
    exit 1;
  }
  exit 1 if $count == 0 && $has_server_reset;
  $to_client = pack "N/a*", $bytes;
  $has_server_closed = $count == 0;
}

# Writes as much of a buffer as the handle accepts, and removes that part. Returns false if the peer has gone.
sub write_buffer {
  my ($handle, $buffer) = @_;
  my $count = syswrite $handle, $$buffer;
  return $!{EAGAIN} if !defined $count;
  $$buffer = substr $$buffer, $count;
  return 1;
}

# Each side is read only once its previous data has been passed on, so a slow reader slows down the writer.
sub wait_until_ready {
  my ($readers, $writers) = (IO::Select->new, IO::Select->new);
  $readers->add(\*STDIN)  if $to_server eq "";
  $readers->add($server)  if $to_client eq "" && !$has_server_closed;
  $writers->add(\*STDOUT) if $to_client ne "";
  $writers->add($server)  if $to_server ne "" && !$has_server_reset;
  my ($readable, $writable) = IO::Select->select($readers, $writers, undef);
  return ($readable || [], $writable || []);
}

while (1) {
  if ($has_server_closed && $to_client eq "") {
    exit 1 if $has_server_reset;
    last if $has_client_closed;
  }
  my ($readable, $writable) = wait_until_ready();
  read_from_client() if grep { $_ == \*STDIN } @$readable;
  read_from_server() if grep { $_ == $server } @$readable;
  if (grep { $_ == \*STDOUT } @$writable) {
    write_buffer(\*STDOUT, \$to_client) or exit 1;
  }
  if (grep { $_ == $server } @$writable) {
    write_buffer($server, \$to_server) or $has_server_reset = 1;
  }
  take_client_frame() if $to_server eq "" && !$has_client_closed;
}
set_reset_on_close(0);
