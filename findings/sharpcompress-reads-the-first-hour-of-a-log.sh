#!/usr/bin/env bash
# SharpCompress silently reads only the first hour of a log in which each hour is a separate gzip stream, as produced by "gzip >>"
# or "cat a.gz b.gz". Files from pbzip2 are affected too, and SharpZipLib has the same behavior for bzip2. gunzip and .NET's
# GZipStream read all streams.
# Do: read gzip with .NET's GZipStream, and bzip2 with SharpCompress's BZip2Stream, with true as its last argument.
# Seen with SharpCompress 1.0.0 and SharpZipLib 1.4.2 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >logs.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="SharpCompress" Version="[1.0.0]" />
    <PackageReference Include="SharpZipLib" Version="[1.4.2]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.IO.Compression;
using ICSharpCode.SharpZipLib.BZip2;
using ICSharpCode.SharpZipLib.GZip;
using SharpCompress.Compressors.BZip2;
using SharpCompress.Readers;
using Decompress = SharpCompress.Compressors.CompressionMode;

foreach (string hour in (string[])["09:00", "10:00", "11:00"])
{
    using (StreamWriter log = new(new GZipStream(File.Open("log.gz", FileMode.Append), CompressionMode.Compress))) log.Write($"{hour} ");
    using (StreamWriter log = new(new BZip2OutputStream(File.Open("log.bz2", FileMode.Append)))) log.Write($"{hour} ");
}
Show("gzip, .NET", new GZipStream(File.OpenRead("log.gz"), CompressionMode.Decompress));
Show("gzip, SharpZipLib", new GZipInputStream(File.OpenRead("log.gz")));
using (IReader reader = ReaderFactory.Open(File.OpenRead("log.gz")))
{
    while (reader.MoveToNextEntry()) Show("gzip, SharpCompress", reader.OpenEntryStream());
}
Show("bzip2, SharpZipLib", new BZip2InputStream(File.OpenRead("log.bz2")));
Show("bzip2, SharpCompress", new BZip2Stream(File.OpenRead("log.bz2"), Decompress.Decompress, false));
Show("bzip2, SharpCompress with true", new BZip2Stream(File.OpenRead("log.bz2"), Decompress.Decompress, true));

static void Show(string name, Stream log)
{
    using StreamReader text = new(log);
    Console.WriteLine($"{name}: {text.ReadToEnd().Trim()}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
gzip, .NET: 09:00 10:00 11:00
gzip, SharpZipLib: 09:00 10:00 11:00
gzip, SharpCompress: 09:00
bzip2, SharpZipLib: 09:00
bzip2, SharpCompress: 09:00
bzip2, SharpCompress with true: 09:00 10:00 11:00
EXPECTED
