# Corrects the output of the CycloneDX tool, which reads a project's package references, to describe what the program contains.
# $bundled lists NAME/VERSION of the packages to keep, and $added lists the components that the tool does not see.
($bundled | split("\n")) as $bundled
| .metadata.component["bom-ref"] as $program
| ($added | map(. + {"bom-ref": .purl})) as $added
| .components |= map(select("\(.name)/\(.version)" | ascii_downcase | IN($bundled[])))
| if (.components | length) != ($bundled | length) then error("the SBOM lacks a bundled package") else . end
| .components += $added
| [.components[]["bom-ref"]] as $kept
| .dependencies |= map(select(.ref | IN($program, $kept[])) | .dependsOn = ((.dependsOn // []) | map(select(IN($kept[])))))
| (.dependencies[] | select(.ref == $program).dependsOn) = $kept
