# Runs a Go test binary, passes its output and its fate on, and notes when each test starts and ends, and what its errors are.
use strict;
use Time::HiRes 'time';
require(__FILE__ =~ s{[^/]*$}{framed.pl}r);

my $POLL_SECONDS = 0.02;
my $ROUNDING_SECONDS = 0.01;
my $READ_BYTES = 1 << 20;
my $LINE_BYTES_MAX = 1 << 16;
my $WNOHANG = 1;

# Runners that the tests start must not report.
my $path = delete $ENV{SQUALL_CASES};
delete $ENV{PERL_BADLANG};
my ($cases, $reader, $writer, $child);
# `go test -json` asks for frames itself. The results of benchmarks and fuzzers are not printed line by line.
my $has_frames = Framed::is_available() && !grep /^-test\.(?:bench|fuzz)=/, @ARGV;
my ($verbosity) = grep { $ARGV[$_] =~ /^-test\.v(?:=|$)/ } reverse 0 .. $#ARGV;
$has_frames &&= defined $verbosity && $ARGV[$verbosity] =~ /^-test\.v(?:=true|=test2json)?$/;
my $adds_frames = $has_frames && $ARGV[$verbosity] !~ /json/;
# A line is read some time after it was printed. So a start is dated to when the pipe was last known to be empty.
my $empty_at = time;
$child = fork if open($cases, '>>:raw', $path) && pipe($reader, $writer);
if (!$child) {
    if (defined $child) {
        open STDERR, '>&', $writer if "@{[(stat STDOUT)[0, 1]]}" eq "@{[(stat STDERR)[0, 1]]}";
        open STDOUT, '>&', $writer;
        $ARGV[$verbosity] = '-test.v=test2json' if $adds_frames;
    }
    exec { $ARGV[0] } @ARGV or die "cannot run $ARGV[0]: $!\n";
}
close $writer;
binmode $_ for $reader, \*STDOUT;
$| = 1;
my @signals = qw(HUP INT QUIT TERM);
$SIG{$_} = sub { kill $_[0], $child } for @signals;

sub quoted { '"' . $_[0] =~ s/(["\\\x00-\x1f])/sprintf '\\u%04x', ord $1/ger . '"' }

sub mark {
    my ($mark, $name, $time) = @_;
    my $errors = $has_frames ? 'true' : 'false';
    syswrite $cases, sprintf(qq({"mark":"%s","name":%s,"time":%.6f,"errors":$errors}\n), $mark, quoted($name), $time);
}

sub note_error { syswrite $cases, sprintf(qq({"name":%s,"error":%s}\n), map { quoted($_) } @_) }

# Without frames, the result of a subtest is printed only when its parent ends, so its end follows from its length. That leaves out
# parallel subtests of its own.
my (%running_since, %is_parent);
sub end_of {
    my ($name, $seconds) = @_;
    my $since = delete $running_since{$name};
    return time if !$since || $is_parent{$name} || $name !~ m{/};
    my $end = $since + $seconds + $ROUNDING_SECONDS;
    return $end < time() ? $end : time;
}

my ($status, $rest);
# A process that a test leaves behind may keep the pipe open, so the exit ends the loop too.
until (defined $status) {
    $status = $? if waitpid($child, $WNOHANG) > 0;
    vec(my $ready = '', fileno $reader, 1) = 1;
    my $before = time;
    my $count = select $ready, undef, undef, defined $status ? 0 : $POLL_SECONDS;
    $empty_at = $before + $POLL_SECONDS if $count == 0;
    next if $count <= 0;
    $before = time;
    sysread($reader, my $chunk, $READ_BYTES) or last;
    my @lines = split /\n/, $rest . $chunk, -1;
    $rest = pop @lines;
    my $plain = $has_frames ? join '', map { Framed::plain("$_\n", \&note_error) } @lines : '';
    $plain .= substr $rest, 0, -$LINE_BYTES_MAX, '' if length $rest > $LINE_BYTES_MAX;
    for (@lines) {
        mark('start', $1, $empty_at) if /=== RUN   ([^ ]+)$/;
        $running_since{$1} = time if /=== (?:RUN   |CONT  )([^ ]+)$/;
        $is_parent{$1} = 1 if m{=== PAUSE ([^ ]+)/[^ /]+$};
        if (my ($name, $seconds) = /--- (?:PASS|FAIL|SKIP): ([^ ]+) \((-?[\d.]+)s/) {
            mark('end', $name, end_of($name, $seconds));
        }
    }
    $empty_at = $before;
    print $adds_frames ? $plain : $chunk;
}
print $rest if $adds_frames;
if (!defined $status) {
    waitpid $child, 0;
    $status = $?;
}
$SIG{$_} = 'DEFAULT' for @signals;
kill $status & 127, $$ if $status & 127;
exit($status & 127 ? 128 + ($status & 127) : $status >> 8);
