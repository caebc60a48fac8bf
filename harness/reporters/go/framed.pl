# Reads the output of `-test.v=test2json`, in which Go 1.27 tells a test's errors from its logs, and turns it into that of `-test.v`.
package Framed;
use strict;

my $ERROR_BYTES_MAX = 16000;

# The test that is printing, the one that was named last, and the unfinished error of each.
my ($current, $named, %error) = ('', '');

# Whether the `go` that has started this test marks errors. It puts its own folder first in PATH.
sub is_available {
    my ($folder) = split /:/, $ENV{PATH};
    open my $version, '<', "$folder/../VERSION" or return 0;
    return <$version> =~ /^go1\.(\d+)/ && $1 >= 27;
}

# The plain form of a line with its end. Calls `$report` with the test and the text of each error that the line completes.
sub plain {
    my ($line, $report) = @_;
    # A test may have printed something without a line end.
    if ($line =~ /\A(.*?)(?<!\x1b)\x16((?:=== |--- |PASS|FAIL).*)/s) {
        my ($before, $frame) = ($1, $2);
        return ($before eq '' ? '' : "$before\n") . frame($frame);
    }
    return $line if $line !~ /\A(?:\x0f|    )/;
    $error{$current} = '' if $line =~ s/\A\x0f//;
    my $ends_error = $line =~ s/(?<!\x1b)((?:\x1b\x1b)*)\x0e$/$1/;
    $line =~ s/\x1b([\x0e\x0f\x16\x1b])/$1/g;
    if (defined $error{$current}) {
        # squall looks for a part of a secret before the mark.
        $error{$current} .= $line;
        substr $error{$current}, $ERROR_BYTES_MAX, length $error{$current}, "\xe2\x80\xa6"
            if length $error{$current} > $ERROR_BYTES_MAX;
        $report->($current, delete $error{$current}) if $ends_error;
    }
    return $line if $current eq $named || $current eq '';
    $named = $current;
    return "=== NAME  $current\n$line";
}

sub frame {
    my ($line) = @_;
    if ($line =~ /\A=== NAME +(\S*)/) {
        $current = $1;
        return '';
    }
    $current = $named = $1 if $line =~ /\A(?:=== \w+ +|--- \w+: )(\S+)/;
    return $line =~ /\A--- / ? '    ' x ($current =~ tr{/}{}) . $line : $line;
}

1;
