#!/usr/bin/env bash
# Checks the dependencies of the solution, the TypeScript client and the dashboard for known vulnerabilities, and fails if the
# advisories are unavailable. The Python package neither pins nor contains a dependency, so it has no version to check.
#
# Needs npm and access to the registries. Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh

audit_nuget() { # audit_nuget PROJECT-OR-SOLUTION
  dotnet restore "$1" --force --no-http-cache -v q -warnaserror -p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low
}

# NuGet reports nothing if its sources offer no advisories, so it must first find a vulnerability that is known to exist.
nuget_has_advisories() {
  cat >"$scratch/Vulnerable.csproj" <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageReference Include="Newtonsoft.Json" Version="11.0.1" /></ItemGroup>
</Project>
XML
  ! audit_nuget "$scratch/Vulnerable.csproj" >"$scratch/output" 2>&1 && grep -q 'error NU190[1-4]' "$scratch/output" && return
  cat "$scratch/output"
  echo "NuGet did not report a vulnerable package, so its advisories are unavailable."
  return 1
}

audit_solution() { nuget_has_advisories && audit_nuget RaftQueue.sln; }

audit_npm() { npm audit --prefix "$1" --include dev --audit-level low --no-offline; } # audit_npm DIRECTORY

audit_dashboard() { # the first line of LICENSES.txt names the bundled libraries and their versions
  head -1 src/RaftQueue.Server/Dashboard/lib/LICENSES.txt | grep -oE '[@/[:alnum:]-]+ [0-9]+(\.[0-9]+){2}' |
    tr '[:upper:] ' '[:lower:]@' |
    xargs -t npm install --prefix "$scratch" --package-lock-only --save-exact --ignore-scripts --no-audit --no-fund &&
    audit_npm "$scratch"
}

check "the solution's NuGet packages pass the audit" audit_solution
check "the TypeScript client's npm packages pass the audit" audit_npm clients/typescript
check "the dashboard's libraries pass the audit" audit_dashboard
finish
